"""What the client process does as a guest of a running system (`--at`), which it must not harm.

entering.py          connects, looks for hazards, and creates our data
confinement.py       keeps the clients to the endpoints that the user named
connection_limit.py  limits their connections
heartbeat.py         shows other machines that our data is still in use
"""
