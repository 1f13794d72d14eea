// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

export const setup: Subcommand = {
  name: 'setup',
  summary: 'Write the Helm values for this cluster, and print the install command',
  examples: [
    ['Answer a few questions', 'setup --image registry.example/team/homeostat'],
    ['In a script', 'setup --image "$IMAGE" --read-logs --trust monitoring,traefik --no-input'],
    ['Watch one namespace, and offer fixes for approval', 'setup -n shop --mode Approve'],
  ],
  more: `It only reads the cluster, writes no credential, and overwrites no file. It asks before it trusts a namespace, a Collector
or Prometheus, or grants a permission. Without a terminal the answer is no, unless a flag says yes.`,
  options: [
    ['--image <repository>', "the operator's image, with or without a tag or digest"],
    ['--mode <mode>', 'DryRun (the default), or Approve, which grants the permissions for fixes'],
    ['--trust <namespaces>', 'namespaces in which only administrators deploy, separated by commas'],
    [
      '--trust-collector <senders>',
      'your own Collectors, as NAMESPACE/SERVICEACCOUNT, separated by commas',
    ],
    ['--prometheus <url>', 'URL of Prometheus for pods, instead of the one that is found'],
    ['--no-prometheus', 'use neither Prometheus nor Alertmanager'],
    ['--trust-prometheus', 'in mode Auto, let its metrics start fixes without approval'],
    ['--no-trust-prometheus', 'do not declare that, and do not ask'],
    ['--read-logs', 'let the operator read the logs of pods, to find causes'],
    ['--no-read-logs', 'do not grant that, and do not ask'],
    ['--pod-owners', 'on OpenShift, grant what starting a replacement first needs'],
    ['--node-pods', "with one namespace, let it list all pods, to count a node's memory"],
    ['--no-node-pods', 'do not grant that, and do not ask'],
    ['--no-input', 'ask nothing'],
    ['--operator <namespace>', 'namespace to install in (default: homeostat-system)'],
    ['--file <path>', 'the values file to create (default: homeostat-values.yaml)'],
  ],
  run: async (asked) => (await import('../setup/run.ts')).runSetup(asked),
};
