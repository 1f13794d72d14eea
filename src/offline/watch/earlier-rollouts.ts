// SPDX-License-Identifier: Apache-2.0
/**
 * The rollouts of Deployments that `watch` has missed. Once the previous pods are gone, only the ReplicaSets show that
 * there was one, and what it changed.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { revisionsOf } from '../../control/healing/diagnose/release/revisions.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../../kubernetes/client/resource.ts';
import type { Transport } from '../../kubernetes/client/transport/transport.ts';
import { listPages } from '../../kubernetes/client/watch/list.ts';
import {
  changesBetween,
  type ScopedChange,
  snapshotOf,
} from '../../kubernetes/objects/changes/snapshot.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';

const RECALLED_MS = 86_400_000;
/** Each takes a request, for which the first Incidents wait. */
const MAX_ROLLOUTS = 100;
const { deployments, replicaSets } = BUILT_IN;

type Revision = ReturnType<typeof revisionsOf>[number];

interface History {
  readonly object: { readonly kind: string; readonly namespace: string; readonly name: string };
  readonly uid: string;
  /** The newest two. */
  readonly revisions: readonly Revision[];
}

interface Source {
  readonly transport: Transport;
  /** `undefined`: all. */
  readonly namespace: string | undefined;
  readonly signal: AbortSignal;
}

const readHistories = async ({ transport, namespace, signal }: Source) => {
  const histories = new Map<string, History>();
  const add = (set: KubeObject): void => {
    const { kind, name = '', uid = '' } = controllerOf(set) ?? {};
    if (kind !== deployments.kind) return;
    const revisions = [...(histories.get(uid)?.revisions ?? []), ...revisionsOf([set], uid)]
      .sort((a, b) => b.number - a.number)
      .slice(0, 2);
    const object = { kind, namespace: set.metadata.namespace ?? '', name };
    histories.set(uid, { object, uid, revisions });
  };
  const onPage = (page: readonly KubeObject[]): void => {
    for (const each of page) add(each);
  };
  await listPages(
    transport,
    { type: replicaSets, namespace },
    { signal, onPage, restarted: () => histories.clear() },
  );
  return [...histories.values()];
};

/** A ReplicaSet that was used before is older than its rollout, whose time is then not known. */
const rolledOutMs = ({ revisions: [newest, previous] }: History): UnixMs =>
  newest && previous && !newest.isReused ? newest.createdAtMs : -Infinity;

const changesOf = async ({ transport, signal }: Source, history: History) => {
  const { object, uid, revisions } = history;
  const path = objectPath(deployments, object);
  const live = (await transport.request({ method: 'GET', path, signal })).body as KubeObject;
  if (live.metadata.uid !== uid) return [];
  // With writes in the present version only, the last manager of the template is its author.
  const [now, before] = [live.metadata, { ...live.metadata, managedFields: [] }].map(
    (metadata, index) => {
      const spec = { ...Object(at(live, 'spec')), template: revisions[index]?.template };
      return snapshotOf(deployments.resource, { ...live, metadata, spec });
    },
  );
  const seen = { atMs: rolledOutMs(history) };
  return changesBetween(deployments.resource, object, [before, now], seen).map((each) => ({
    ...each,
    change: { ...each.change, ...seen },
  }));
};

/** What cannot be read is left out: an Incident says anyway that changes from before the start may be missing. */
const nothing = (error: unknown): readonly never[] => {
  if (error instanceof ApiError) return [];
  throw error;
};

export const earlierRollouts = async (
  source: Source,
  nowMs: UnixMs,
): Promise<readonly ScopedChange[]> => {
  const recent = (await readHistories(source).catch(nothing))
    .filter((each) => nowMs - rolledOutMs(each) < RECALLED_MS)
    .sort((a, b) => rolledOutMs(b) - rolledOutMs(a))
    .slice(0, MAX_ROLLOUTS);
  return (await Promise.all(recent.map((each) => changesOf(source, each).catch(nothing)))).flat();
};
