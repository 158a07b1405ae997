"""An oracle for `zabcheck check restart`: real servers, started in several orders on damaged data directories."""
