# No restart in office hours. A pod that nears its limit gets more memory in place.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: web-resize
  namespace: shop
spec:
  mode: DryRun # first see what it would have done; then Auto
  targets:
    - { name: web, kind: Deployment, resourceName: web }
  triggers:
    - { name: leak, memoryLeak: {} }
  actions:
    - { name: restart, restart: {} }
    - { name: resize, resize: { maxMemory: 2Gi } } # raises the limit by 50%, up to this
  windows:
    - name: office-hours
      kind: deny
      schedule: 0 8 * * 1-5
      duration: 10h
      actions: [restart] # without this line the window blocks the resize too
