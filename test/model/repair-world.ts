// SPDX-License-Identifier: Apache-2.0
/**
 * A world whose members can be replaced: volumes, nodes, and an etcd whose list of members changes. A member that starts
 * empty joins only as etcd does: as a listed learner, told of exactly the members that there are; and as no client writes,
 * it answers only once it is woken.
 */

import { FORCE } from '../../src/base/domain/cluster/repair-site.ts';
import type { MemberAddress, QuorumAdapter } from '../../src/base/domain/evidence/quorum.ts';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { type ModelObject, PODS } from '../../src/offline/simulate/api-server.ts';
import { idOf } from './etcd-group.ts';
import { installAdmission, say } from './people.ts';
import { ETCD, QuorumWorld } from './quorum-world.ts';

const core = (resource: string) => ({ group: '', resource });
export const [CLAIMS, VOLUMES, NODES, MAPS] = [
  core('persistentvolumeclaims'),
  core('persistentvolumes'),
  core('nodes'),
  core('configmaps'),
];
export const SETS = { group: 'apps', resource: 'statefulsets' };
export const JOIN = { ...ETCD, name: 'etcd-join' };

const SETTINGS = {
  args: ['--data-dir=/data/etcd'],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
  envFrom: [{ configMapRef: { name: JOIN.name } }],
  env: [
    {
      name: 'ETCD_FORCE_NEW_CLUSTER',
      valueFrom: { fieldRef: { fieldPath: `metadata.annotations['${FORCE}']` } },
    },
  ],
};
const ordinalOf = (text: string): number => Number(text.at(-1));
const entryOf = (member: number, id: string, isLearner = false) => ({
  id,
  isLearner,
  name: `etcd-${member}`,
  peerUrls: [`http://etcd-${member}`],
});

/** Members only die here, by `etcd.dead`; nothing is cut. */
export class RepairWorld extends QuorumWorld {
  listed = this.etcd.members.map((member) => entryOf(member, idOf(member)));
  /** The changes that reached etcd. */
  readonly changes: string[] = [];
  clusterId = 'c1';
  /** The identity in the volume of each member; `null`: it is empty. */
  readonly #stored: (string | null)[] = this.etcd.members.map(idOf);
  readonly #woken = new Set<string>();

  constructor(size: number, policy: object) {
    super(size, {
      actions: [
        { name: 'replace', replaceMember: { after: '20s' } },
        { name: 'recover', recoverQuorum: { after: '20s' } },
      ],
      ...policy,
    });
    const { server } = this;
    installAdmission(server);
    server.put(MAPS, { metadata: JOIN });
    server.put(NODES, {
      metadata: { name: 'node-1' },
      spec: {},
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    });
    server.update(SETS, ETCD, ({ spec }) =>
      Object.assign(spec, {
        podManagementPolicy: 'Parallel',
        volumeClaimTemplates: [{ metadata: { name: 'data' } }],
        template: { spec: { containers: [SETTINGS] } },
      }),
    );
    // A new group would get time to start.
    server.update(SETS, ETCD, ({ metadata }) => {
      metadata.creationTimestamp = new Date(this.clock.wallMs() - 86_400_000).toISOString();
    });
    for (const { metadata } of server.peek(PODS)) this.#furnish(metadata.name);
    server.onChange(({ resource, type, object }) => {
      if (resource === 'pods' && object.metadata.labels?.['app'] === ETCD.name)
        this.#kubelet(type, object);
    });
    Object.assign(this.etcd.adapter, this.#adapter());
  }

  /** Lets alice approve, and runs until the repair has ended or stands still. @param each is called every second */
  async approved(seconds = 400, each?: () => void): Promise<void> {
    say(this.server, this.record);
    for (
      let left = seconds;
      left > 0 && this.record.status.repair?.endedAt === undefined;
      left -= 1
    ) {
      await this.run(1);
      each?.();
    }
  }

  /** Says of a pod what its kubelet would. */
  setReady(member: number, isReady: boolean): void {
    this.server.update(PODS, { ...ETCD, name: `etcd-${member}` }, ({ status }) => {
      status.conditions[0].status = isReady ? 'True' : 'False';
    });
  }

  #kubelet(type: string, { metadata: { name, annotations }, spec }: ModelObject): void {
    if (type === 'ADDED' && this.#furnish(name)) {
      this.#stored[ordinalOf(name)] = null;
      this.etcd.dead = this.etcd.dead.filter((each) => each !== ordinalOf(name));
    }
    if (annotations?.[FORCE] === 'true' && spec.containers[0].image !== 'etcd@sha256:1')
      this.listed = this.listed.filter((each) => each.name === name);
  }

  /** @returns whether its claim is new */
  #furnish(name: string): boolean {
    const { server } = this;
    server.update(PODS, { ...ETCD, name }, ({ spec, status }) => {
      Object.assign(spec.containers[0], SETTINGS, { image: 'etcd@sha256:1' });
      status.containerStatuses[0].imageID = 'etcd@sha256:1';
      status.podIP = `192.0.2.${ordinalOf(name)}`;
    });
    const metadata = { ...ETCD, name: `data-${name}` };
    if (server.find(CLAIMS, metadata) !== undefined) return false;
    const volumeName = `volume-${server.peek(VOLUMES).length}`;
    server.put(VOLUMES, {
      metadata: { name: volumeName },
      spec: { persistentVolumeReclaimPolicy: 'Retain' },
    });
    server.put(CLAIMS, { metadata, spec: { volumeName } });
    return true;
  }

  #running() {
    const told = textAt(this.server.peek(MAPS)[0], 'data', 'ETCD_INITIAL_CLUSTER').split(',');
    const isTold =
      told.toSorted().join() ===
      this.listed
        .map(({ name, peerUrls }) => `${name}=${peerUrls}`)
        .toSorted()
        .join();
    return this.listed.filter(({ id, name, isLearner }) => {
      if (isLearner && isTold) this.#stored[ordinalOf(name)] ??= id;
      if (isLearner && !this.#woken.has(id)) return false;
      return this.#stored[ordinalOf(name)] === id && !this.etcd.dead.includes(ordinalOf(name));
    });
  }

  #leader(): string | undefined {
    const [running, voters] = [this.#running(), this.listed].map((some) =>
      some.filter(({ isLearner }) => !isLearner),
    );
    return 2 * running!.length > voters!.length ? running![0]!.id : undefined;
  }

  #adapter(): Partial<QuorumAdapter> {
    const answer =
      <T extends object>(tell: (self: ReturnType<typeof entryOf>, leader?: string) => T | null) =>
      async ({ host }: MemberAddress) => {
        const self = this.#running().find(({ name }) => ordinalOf(name) === ordinalOf(host));
        const value = self && tell(self, this.#leader());
        return value
          ? ({ kind: 'ok', value: { clusterId: this.clusterId, term: 2n, ...value } } as const)
          : ({ kind: self ? 'silent' : 'closed', reason: 'no answer' } as const);
      };
    return {
      view: answer(({ id, name }, leader) => ({
        id,
        ...(leader && { leader }),
        commitIndex: BigInt(100 + ordinalOf(name)),
        appliedIndex: 100n,
        version: this.etcd.version(ordinalOf(name)),
      })),
      membership: answer(() => ({ members: this.listed })),
      proveCommit: answer(({ id, isLearner }, leader) =>
        leader && !isLearner ? { by: id } : null,
      ),
      changeMembers: (_, change) => {
        if (change.kind === 'wake') {
          if (this.#stored.includes(change.id)) this.#woken.add(change.id);
          return Promise.resolve({ kind: 'ok' });
        }
        this.changes.push(change.kind);
        if (this.etcd.fate === 'refused')
          return Promise.resolve({ kind: 'refused', reason: 'unhealthy cluster' });
        this.listed =
          change.kind === 'addLearner'
            ? [
                ...this.listed,
                entryOf(ordinalOf(change.peerUrls[0]!), `b${this.changes.length}`, true),
              ]
            : this.listed
                .filter(({ id }) => id !== change.id || change.kind === 'promote')
                .map((each) => ({ ...each, isLearner: false }));
        return Promise.resolve({ kind: 'unknown', reason: 'every answer is lost here' });
      },
    };
  }
}

/** A world in which some members have been dead for longer than `after`. */
export const afterLoss = async (
  dead: readonly number[],
  prepare?: (world: RepairWorld) => unknown,
  size = 3,
): Promise<RepairWorld> => {
  const world = new RepairWorld(size, {});
  for (const member of dead) world.setReady(member, false);
  prepare?.(world);
  world.etcd.dead = dead;
  await world.run(35);
  return world;
};
