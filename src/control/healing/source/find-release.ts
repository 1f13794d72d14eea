// SPDX-License-Identifier: Apache-2.0
/** Finds the release that an Incident is about, if Flux or Argo CD deployed it. */
import {
  type GitRelease,
  type IncidentSource,
  MAX_LISTED,
  MAX_SOURCE_PATCH,
} from '../../../api/incident-source.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { WorkloadFacts } from '../../../base/domain/healing.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../kubernetes/objects/replica-owner.ts';
import { type Place, type ReadPorts, readList, readObject } from '../../gather/reads.ts';
import { readApplication } from '../../gitops/application.ts';
import { type EarlierRelease, originAfter } from '../../gitops/next-release.ts';
import { readOrigin } from '../../gitops/read-release.ts';
import { revertCommand } from '../../gitops/source-text.ts';
import { difference } from '../actions/rollback/difference.ts';
import { planRollback, type RollbackPlan, reads } from '../actions/rollback/revisions.ts';

/** An onset is the start of a bucket, and comes from a different clock than the API server's. */
const ONSET_SLACK_MS = 60_000;

/** What is known about the failure. */
export interface ReleaseQuery {
  readonly workload: WorkloadFacts;
  readonly sinceMs: UnixMs;
  /** Whether Homeostat has rolled the workload back for this Incident. */
  readonly isRolledBack: boolean;
  readonly argocdNamespace: string;
  readonly earlier?: EarlierRelease | undefined;
}

/** Returns the suspension that a release follows, with no sound release in between. */
const precededBy = ({ earlier }: ReleaseQuery, { from, to }: Pick<RollbackPlan, 'from' | 'to'>) =>
  earlier !== undefined && to.createdAtMs < Math.min(from.createdAtMs, earlier.rolledBackAtMs)
    ? earlier
    : undefined;

const templatesOf = ({ from, to, revisions }: RollbackPlan, query: ReleaseQuery) => {
  // Whoever else returned to an earlier template, it is not known which of the two is the bad one.
  const isReturn = from.isReused && precededBy(query, { from, to }) === undefined;
  const [good, bad] = isReturn ? (query.isRolledBack ? revisions : []) : [to, from];
  if (good === undefined || bad === undefined) return null;
  if (!(bad.createdAtMs <= query.sinceMs + ONSET_SLACK_MS)) return null;
  const steps = revisions.filter(({ number }) => number > good.number && number < bad.number);
  return { good, bad, firstMs: Math.min(...[bad, ...steps].map((each) => each.createdAtMs)) };
};

type Change = GitRelease['changes'][number];

const MAX_TEXT = 256;

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Containers, variables and volumes are matched by name, as their positions may differ. */
const membersOf = (value: unknown): ReadonlyMap<string, unknown> | null => {
  if (!isTree(value)) return null;
  if (!Array.isArray(value))
    return new Map(Object.entries(value).map(([key, each]) => [`.${key}`, each]));
  const named = new Map(value.map((each) => [`[${textAt(each, 'name')}]`, each]));
  return named.size === value.length && !named.has('[]') ? named : null;
};

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : JSON.stringify(value)).slice(0, MAX_TEXT);

const changesOf = (good: unknown, bad: unknown, field: string): readonly Change[] => {
  if (difference(good, bad).length === 0) return [];
  const [before, after] = [membersOf(good), membersOf(bad)];
  if (before !== null && after !== null)
    return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) =>
      changesOf(before.get(key), after.get(key), `${field}${key}`),
    );
  return [
    {
      field: field.slice(1, MAX_TEXT),
      ...(good !== undefined && { good: textOf(good) }),
      ...(bad !== undefined && { bad: textOf(bad) }),
    },
  ];
};

/**
 * Lists the changed fields, those of the pod's spec first, and builds the patch that undoes them.
 * They are for a user who has to find the change in a manifest.
 */
const templateChanges = (good: unknown, bad: unknown): Pick<GitRelease, 'changes' | 'patch'> => {
  const patch = JSON.stringify(difference(bad, good, '/spec/template'));
  const changes = ['spec', 'metadata'].flatMap((part) =>
    changesOf(at(good, part), at(bad, part), `.${part}`),
  );
  return {
    changes: changes.slice(0, MAX_LISTED),
    ...(patch.length <= MAX_SOURCE_PATCH && { patch }),
  };
};

/** Returns `none` if Git did not deploy a release before the failure, and `unknown` if a read failed. */
export const findRelease = async (
  ports: ReadPorts,
  query: ReleaseQuery,
): Promise<IncidentSource | 'none' | 'unknown'> => {
  const { workload, argocdNamespace } = query;
  const places = reads(workload) as Record<'workload' | 'revisions', Place> & { holder?: Place };
  const raw = await readObject(ports, places.holder ?? places.workload);
  if (raw.kind === 'unknown') return 'unknown';
  const found = await readApplication(ports, raw.value, argocdNamespace);
  if (found.kind === 'unknown') return 'unknown';
  const application = found.value;
  if (typeof application === 'string' && gitToolOf(raw.value, 'template') === null) return 'none';
  const revisions = await readList(ports, places.revisions);
  if (revisions.kind === 'unknown') return 'unknown';
  // An Argo Rollout is rolled back by an abort, but Git needs the previous template as for a Deployment.
  const plan = planRollback({
    read: { workload: raw.value, revisions: revisions.value },
    workload: { ref: { ...workload.ref, kind: 'Deployment' } },
  });
  const templates = typeof plan === 'string' ? null : templatesOf(plan, query);
  if (templates === null) return 'none';
  const { good, bad, firstMs } = templates;
  const origin =
    typeof application === 'string'
      ? { missing: application }
      : await readOrigin(
          ports,
          application,
          { previousMs: good.createdAtMs, firstMs, lastMs: bad.createdAtMs },
          argocdNamespace,
        );
  const earlier = precededBy(query, { from: bad, to: good });
  const again = {
    workload: workload.ref,
    isReused: bad.createdAtMs < (earlier?.rolledBackAtMs ?? 0),
  };
  const release = {
    ...(earlier === undefined ? origin : await originAfter(ports, origin, earlier, again)),
    templateHash: bad.hash,
    ...templateChanges(good.template, bad.template),
  };
  const revert = revertCommand(release);
  return { ...release, ...(revert !== undefined && { revert }) };
};
