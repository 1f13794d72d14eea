// SPDX-License-Identifier: Apache-2.0
/** A model of etcd that begins with the members of a snapshot, under their real identities. */

import type { MemberAddress, QuorumAdapter } from '../../../src/base/domain/evidence/quorum.ts';
import type { MetricPoint } from '../../../src/base/domain/telemetry/metrics.ts';
import { textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { type ModelApiServer, PODS } from '../../../src/offline/simulate/api-server.ts';
import type { Snapshot } from '../../fixtures/released/read-released.ts';

const CLAIMS = { group: '', resource: 'persistentvolumeclaims' };
const MAPS = { group: '', resource: 'configmaps' };

const hex = (id: string): string => BigInt(id).toString(16);

/** A member runs if its volume is intact, or empty and the member is announced. The first voter leads. */
export class StoredEtcd {
  members: { id: string; name: string; isLearner: boolean; peerUrls: readonly string[] }[];
  /** The changes that reached it. */
  readonly changes: string[] = [];
  readonly adapter: QuorumAdapter;
  readonly #server: ModelApiServer;

  constructor(server: ModelApiServer, { header, members }: NonNullable<Snapshot['etcd']>) {
    this.#server = server;
    this.members = members.map(({ ID, name = '', peerURLs, isLearner = false }) => ({
      id: hex(ID),
      name,
      isLearner,
      peerUrls: peerURLs,
    }));
    const group = { clusterId: hex(header.cluster_id), term: BigInt(header.raft_term) };
    const answer =
      <T extends object>(say: (id: string) => T) =>
      async ({ host }: MemberAddress) => {
        const self = this.#runningAt(host);
        return self === undefined
          ? ({ kind: 'closed', reason: 'the connection was refused' } as const)
          : ({ kind: 'ok', value: { ...group, ...say(self.id) } } as const);
      };
    const leader = this.members.find(({ name }) => name === 'etcd-0')?.id ?? '';
    this.adapter = {
      view: answer((id) => ({ id, leader, version: '3.7.0', commitIndex: 20n, appliedIndex: 20n })),
      membership: answer(() => ({ members: structuredClone(this.members) })),
      proveCommit: answer((by) => ({ by })),
      moveLeader: async () => ({ kind: 'refused', reason: 'no policy here moves a leader' }),
      changeMembers: async (_, change) => {
        if (change.kind === 'wake') return { kind: 'ok' };
        this.changes.push(change.kind);
        if (change.kind === 'addLearner') {
          const id = `b${this.changes.length}`;
          this.members.push({ id, name: '', isLearner: true, peerUrls: change.peerUrls });
        } else {
          this.members = this.members
            .filter(({ id }) => id !== change.id || change.kind === 'promote')
            .map((each) => ({ ...each, isLearner: false }));
        }
        return { kind: 'ok' };
      },
      close: () => undefined,
    };
  }

  /** What each running member reports of its peers. */
  metrics(timeMs: number): readonly MetricPoint[] {
    const running = this.#server.peek(PODS).flatMap(({ metadata, status }) => {
      const { name: podName, uid: podUid, namespace = '' } = metadata;
      const id = this.#runningAt(status.podIP)?.id;
      return id === undefined
        ? []
        : { id, claim: { podName, podUid, namespace, container: 'etcd' } };
    });
    return running.flatMap(({ id, claim }) =>
      this.members
        .filter((peer) => peer.id !== id)
        .map(
          (peer): MetricPoint => ({
            kind: 'level',
            timeMs,
            value: Number(running.some((each) => each.id === peer.id)),
            series: {
              claim,
              scope: 'container',
              sender: '',
              instance: '',
              quantity: 'etcd_network_active_peers',
              attributes: [
                ['Local', id],
                ['Remote', peer.id],
              ],
            },
          }),
        ),
    );
  }

  #runningAt(host: string) {
    const member = this.members.find(({ peerUrls }) => peerUrls[0]?.includes(`/${host}:`));
    const pod = this.#server.peek(PODS).find(({ status }) => status.podIP === host);
    if (member === undefined || pod === undefined) return;
    const { name, namespace = '' } = pod.metadata;
    const claim = this.#server.find(CLAIMS, { namespace, name: `data-${name}` });
    // The first volume of each member ends in `a`. That of etcd-2 is the one that was lost.
    if (claim === undefined || claim.spec.volumeName.endsWith('2a')) return;
    const join = this.#server.find(MAPS, { namespace, name: 'etcd-join' });
    if (textAt(join, 'data', 'ETCD_INITIAL_CLUSTER').includes(name)) member.name = name;
    return member.name === '' ? undefined : member;
  }
}
