// SPDX-License-Identifier: Apache-2.0

import { DEFAULT_NAME, DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Subcommand } from '../subcommand.ts';

const WHAT = ['approvals', 'collector', 'kinds', 'permissions', 'quorum'];

/** Prints files for `kubectl apply`, so that nobody needs a checkout. */
export const manifests: Subcommand = {
  name: 'manifests',
  args: '<what> [name]',
  summary:
    'Print the manifests that `doctor` recommends: approvals, collector, kinds (CRDs), permissions (RBAC), or quorum with the name of a StatefulSet',
  examples: [
    ['Send the memory metrics of every container', 'manifests collector | kubectl apply -f -'],
    [
      'Grant the operator the RBAC permissions that it needs',
      'manifests permissions | kubectl apply -f -',
    ],
    [
      'Install the admission policy that approvals require',
      'manifests approvals | kubectl apply -f -',
    ],
    [
      'Install or upgrade the CRDs',
      'manifests kinds | kubectl apply --server-side --force-conflicts -f -',
    ],
    ['Write the policy and Services for a database', 'manifests quorum redis-node -n shop'],
  ],
  options: [
    ['--system <name>', 'quorum: etcd, patroni or sentinel, if it is not recognized'],
    [
      '--insecure-kubelet',
      'collector: skip verification of kubelet certificates, as kubeadm and kind require',
    ],
    ['--ipv6', 'collector: for nodes whose first address is IPv6'],
    ['--operator <namespace>', `namespace of the operator (default: ${DEFAULT_PLACE})`],
    ['--account <name>', `permissions: the operator's ServiceAccount (default: ${DEFAULT_NAME})`],
    [
      '--lease-name <name>',
      `approvals, permissions: the operator's Lease (default: ${DEFAULT_NAME})`,
    ],
    [
      '--watch <namespaces>',
      'permissions: the watched namespaces, separated by commas; all by default',
    ],
    [
      '--shards <names>',
      'permissions: the names of the shards, separated by commas; none by default',
    ],
  ],
  run: async (asked) => {
    const {
      args: [what = '', name],
      options,
    } = asked;
    if (what !== 'quorum' && name !== undefined)
      throw new Failure(EXIT.usage, 'only `manifests quorum` takes a name');
    const { TEXTS } = await import('../manifests/texts.ts');
    const fixed = Object.hasOwn(TEXTS, what) ? TEXTS[what]?.(options) : undefined;
    const text =
      what === 'quorum' ? await (await import('../quorum-setup/text.ts')).quorumText(asked) : fixed;
    if (text === undefined)
      throw new Failure(
        EXIT.usage,
        'specify one of: approvals, collector, kinds, permissions or quorum',
      );
    return {
      data: { [what]: text },
      print: (page) => {
        for (const line of text.trimEnd().split('\n')) page.line(line);
      },
    };
  },
  complete: async ({ args }) => (args.length === 0 ? WHAT : []),
};
