"""An oracle for recovery plans: a program carries out their steps on real servers with damaged data directories."""
