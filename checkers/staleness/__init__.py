"""Bounded staleness: writes are linearizable, and a read may return what was true a while before it began.

A history keeps a bound of D if it is linearizable once each read is taken to begin D earlier. That is the
delta-atomicity of Golab, Li and Shah (Analyzing consistency properties for fun and profit, 2011). So the
bound is one change of the history, and the usual searches do the rest.

    earlier_reads   that change, and the way back to the positions of the file
    check           the verdict under a bound
    lags            how far each read lagged, and whether the write that it missed ever showed
    least_bound     the least bound that a history keeps
    conclusions     what a verdict says of all that
"""
