// SPDX-License-Identifier: Apache-2.0
/**
 * Edits of ConfigMaps as causes. They are not watched, which would take the right to list them and the memory to hold them:
 * those of a suspect are read when it is one.
 */
import type { MonoMs } from '../../domain/clock.ts';
import { type Disturbance, FROM_OUTSIDE, type Suspect } from '../../domain/disturbance.ts';
import { configMapsOf, type Edit, editsOf } from '../../objects/configuration.ts';
import type { LoopPorts } from '../ports.ts';
import type { Case } from './cases.ts';

/** As for other changes, and two minutes in which the kubelet brings it to the pod. */
const BEFORE_MS = 300_000;
/** Clocks differ. */
const AFTER_MS = 5_000;
const AGAIN_MS = 60_000;
const MAX_MAPS = 16;

const blaming = (found: Disturbance, edits: readonly Edit[]): Disturbance => {
  const { onsetMs } = found;
  const [first, ...others] = found.suspects;
  const [edit] = edits
    .filter(({ atMs }) => atMs >= onsetMs - BEFORE_MS && atMs <= onsetMs + AFTER_MS)
    .sort((a, b) => b.atMs - a.atMs);
  if (edit === undefined) return found;
  const seconds = Math.max(0, Math.round((onsetMs - edit.atMs) / 1_000));
  const text = `${first.party.name}: ${edit.manager} wrote its ConfigMap ${edit.name} ${seconds} s before.`;
  const signs = first.signs.toSpliced(1, 0, { text, traceIds: [] });
  // Whether a release can be taken back without its configuration is for the guards of the rollback.
  const kind = first.kind === 'Rollout' ? first.kind : 'Configuration';
  return { ...found, suspects: [{ ...first, kind, signs }, ...others] };
};

/** See the top of this file. */
export class Edits {
  readonly #ports: LoopPorts;
  /** By pod. */
  readonly #known = new Map<string, { readonly atMs: MonoMs; readonly edits: readonly Edit[] }>();

  constructor(ports: LoopPorts) {
    this.#ports = ports;
  }

  /** Gives the case with the edit that came just before it, if one can be read. */
  async behind(found: Case): Promise<Case> {
    const { disturbance } = found;
    if (disturbance?.doubt !== null || FROM_OUTSIDE.includes(disturbance.suspects[0].kind))
      return found;
    return { ...found, disturbance: blaming(disturbance, await this.#of(disturbance.suspects[0])) };
  }

  async #of({ party, podUid }: Suspect): Promise<readonly Edit[]> {
    const { state, clock } = this.#ports;
    const nowMs = clock.monoMs();
    for (const [uid, { atMs }] of this.#known) if (nowMs - atMs > AGAIN_MS) this.#known.delete(uid);
    const pods = state.podsOf(party.workload?.uid ?? '').map(({ facts }) => facts);
    const pod =
      pods.find(({ uid }) => uid === podUid) ??
      pods.toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
    if (pod === undefined) return [];
    const known = this.#known.get(pod.uid) ?? {
      atMs: nowMs,
      edits: await this.#read(pod.namespace, pod.name),
    };
    this.#known.set(pod.uid, known);
    return known.edits;
  }

  async #read(namespace: string, pod: string): Promise<readonly Edit[]> {
    const get = async (resource: string, name: string): Promise<unknown> => {
      const reply = await this.#ports.cluster.send({
        verb: 'get',
        group: '',
        version: 'v1',
        resource,
        namespace,
        name,
      });
      return reply.kind === 'ok' ? reply.body : null;
    };
    const edits = [...configMapsOf(await get('pods', pod))]
      .slice(-MAX_MAPS)
      .map(async ([name, reachedMs]) =>
        editsOf(await get('configmaps', name)).filter(({ atMs }) => atMs <= reachedMs),
      );
    return (await Promise.all(edits)).flat();
  }
}
