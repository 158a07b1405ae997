# Build from the repository root:  docker build -f docs/cluster/Dockerfile -t zabcheck-mpi .
FROM python:3.15-trixie
RUN apt-get update && apt-get install -y --no-install-recommends openmpi-bin openssh-server \
    && mkdir -p /run/sshd \
    && echo "StrictModes no" > /etc/ssh/sshd_config.d/mpi.conf \
    && printf 'StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n' > /etc/ssh/ssh_config.d/mpi.conf
COPY . /zabcheck
RUN ZABCHECK_CORE=required pip install --only-binary z3-solver '/zabcheck[mpi]'
