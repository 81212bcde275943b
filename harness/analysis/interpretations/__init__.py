"""What a file may mean besides its plain reading.

`table.py` lists the interpretations, and `second_look.py` holds the rules under which one may withdraw a
verdict. The other modules find the evidence.
"""
