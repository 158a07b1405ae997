# Usage: kubectl apply -f search.yaml
# Requires a ReadWriteMany PersistentVolumeClaim named zabcheck, and the image built from the Dockerfile.
# Replace zabcheck-mpi with the name of that image in your registry.
# The result goes to the launcher's log and to result.json. A job that ends without a result is restarted.
apiVersion: kubeflow.org/v2beta1
kind: MPIJob
metadata:
  name: zabcheck
spec:
  slotsPerWorker: 2
  launcherCreationPolicy: WaitForWorkersReady
  runPolicy:
    cleanPodPolicy: Running
  mpiReplicaSpecs:
    Launcher:
      replicas: 1
      restartPolicy: OnFailure
      template:
        spec:
          containers:
            - name: launcher
              image: zabcheck-mpi
              imagePullPolicy: IfNotPresent
              workingDir: /search
              command:
                - bash
                - -c
                - |
                  [ -e checkpoint ] && set -- --resume checkpoint
                  TERM=dumb mpirun -q -x TERM --allow-run-as-root --bind-to none zabcheck check zab --timeouts 3 --symmetry \
                    --no-liveness --max-memory 3G --checkpoint checkpoint --json result.json "$@"
                  [ -e result.json ]
              volumeMounts: &mounts
                - { name: search, mountPath: /search }
          volumes: &volumes
            - { name: search, persistentVolumeClaim: { claimName: zabcheck } }
    Worker:
      replicas: 4
      restartPolicy: OnFailure
      template:
        spec:
          containers:
            - name: worker
              image: zabcheck-mpi
              imagePullPolicy: IfNotPresent
              resources:
                limits: { cpu: 2, memory: 8Gi }
              volumeMounts: *mounts
          volumes: *volumes
