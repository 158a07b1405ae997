"""An oracle for `zabcheck check restart`: real servers, started in several orders on damaged data directories.

Each ensemble with a recommended order is started twice: in that order, and in another, if possible one that is
predicted to do harm. The scores in docs/accuracy.md are those of 40 held-out seeds from 109000, on releases from 3.6.4
to 3.9.6.
"""
