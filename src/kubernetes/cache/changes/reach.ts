// SPDX-License-Identifier: Apache-2.0
/** Whether a change reaches a workload, and when it takes effect there. Pure. */

import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import { type Selector, selectorMatches } from '../../../base/domain/cluster/label-selector.ts';
import type {
  ChangeKind,
  ObjectName,
  ObservedChange,
  Origin,
} from '../../../base/domain/diagnosis/change.ts';
import { belongsToRelease } from '../../../base/domain/diagnosis/deploy.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ScopedChange } from '../../objects/changes/snapshot.ts';
import { type ConfigurationUse, usesOf } from '../../objects/configuration.ts';
import type { ObservedPod } from '../../objects/pod-facts.ts';

type Labels = Readonly<Record<string, string>>;

/** A workload as it is now. */
export interface Reached {
  readonly workload: ObjectName;
  /** Where an Argo Rollout has its template. */
  readonly workloadRef?: Pick<ObjectName, 'kind' | 'name'> | undefined;
  readonly origin?: Origin | undefined;
  readonly pods: readonly ObservedPod[];
  /** Of each pod; without pods, of its selector. */
  readonly labels: readonly Labels[];
  readonly uses: readonly ConfigurationUse[];
  selectorOf(service: string): Labels | undefined;
}

/** A workload, with what it takes from the ConfigMaps and Services of its namespace. */
export interface Consumer extends Pick<Reached, 'pods' | 'uses'> {
  readonly workload: WorkloadFacts;
  readonly origin: Origin | undefined;
  /** By `addressDigest`. */
  readonly addresses: readonly string[];
  /** The changes of its pod template, the oldest first. */
  readonly templates: readonly ObservedChange[];
}

export const keyOf = ({ kind, name }: Pick<ObjectName, 'kind' | 'name'>): string =>
  `${kind}/${name}`;

/** The uses of a ConfigMap or Secret that include a changed key. */
export const usesOfChange = (
  { object, fields }: Pick<ObservedChange, 'object' | 'fields'>,
  { uses }: Pick<Reached, 'uses'>,
): readonly ConfigurationUse[] => {
  const changed = fields.map(({ path }) => path.replace(/^\w+\.?/, ''));
  const isAny = changed.length === 0 || changed.includes('');
  return uses
    .filter((use) => keyOf(use) === keyOf(object))
    .filter(({ keys }) => isAny || keys.length === 0 || keys.some((key) => changed.includes(key)));
};

/** For each container that reads a ConfigMap or Secret, its earliest known start since a change; `null`: it has had none. */
export const startsSince = (
  change: ObservedChange,
  reached: Reached,
): readonly (UnixMs | null)[] => {
  // Pods have their times in whole seconds.
  const madeMs = Math.floor((change.earliestMs ?? change.atMs) / 1_000) * 1_000;
  // The pods of a release that has pruned it read another one.
  const readers = reached.pods.filter((pod) =>
    usesOf([pod]).map(keyOf).includes(keyOf(change.object)),
  );
  return usesOfChange(change, reached).flatMap(({ container }) =>
    readers.map(({ facts }) => {
      if (facts.createdAtMs >= madeMs) return facts.createdAtMs;
      const own = facts.containers.find(({ name }) => name === container);
      if (own === undefined || (facts.deleting && own.startedAtMs === null)) return null;
      // One that does not run reads it at every attempt.
      const startMs = own.startedAtMs ?? Math.max(madeMs, own.lastTermination?.finishedAtMs ?? 0);
      return startMs >= madeMs ? startMs : null;
    }),
  );
};

const selects = (selector: Selector | undefined, { labels }: Reached): boolean =>
  selector !== undefined && labels.some((each) => selectorMatches(selector, each));

const mayRunOn = ({ placement = {} }: PodFacts, labels: Labels): boolean =>
  selectorMatches({ matchLabels: placement.nodeSelector }, labels) &&
  (placement.nodeTerms?.some(({ matchExpressions }) => {
    const known = matchExpressions.filter(({ operator }) => !['Gt', 'Lt'].includes(operator));
    return selectorMatches({ matchExpressions: known } as Selector, labels);
  }) ??
    true);

type Rule = (entry: ScopedChange, reached: Reached) => boolean;

const isItself: Rule = ({ change }, { workload }) => keyOf(change.object) === keyOf(workload);
const selectsIt: Rule = ({ scopes }, reached) => scopes.some(({ pods }) => selects(pods, reached));

const namesIt: Rule = ({ scopes }, { workload }) =>
  scopes.some((each) => each.workload === keyOf(workload));
const isUsed: Rule = ({ change }, reached) => usesOfChange(change, reached).length > 0;

// The name counts too: a selector that was already wrong when it was first seen matches nothing.
const isItsService: Rule = (entry, reached) =>
  selectsIt(entry, reached) || entry.change.object.name === reached.workload.name;

const routesToIt: Rule = ({ scopes }, reached) =>
  scopes
    .flatMap(({ services = [] }) => services.map((name) => reached.selectorOf(name)))
    .some((matchLabels) => selects(matchLabels && { matchLabels }, reached));

export const REACHES: Readonly<Record<ChangeKind, Rule>> = {
  Template: ({ change }, { workload, workloadRef = workload }) =>
    [workload, workloadRef].map(keyOf).includes(keyOf(change.object)),
  Replicas: isItself,
  ConfigMap: isUsed,
  Secret: isUsed,
  Flag: namesIt,
  Autoscaler: namesIt,
  Service: isItsService,
  Route: routesToIt,
  NetworkPolicy: selectsIt,
  Quota: () => true,
  Settings: (entry, reached) =>
    [isItself, selectsIt, routesToIt, namesIt].some((rule) => rule(entry, reached)) ||
    reached.uses.map(keyOf).includes(keyOf(entry.change.object)),
  Release: ({ change }, reached) => belongsToRelease(reached, change),
  // A pod that keeps running on a node is not affected by its cordon.
  Node: ({ change: { object, atMs }, scopes }, { pods }) =>
    pods.some(({ facts, readySinceMs }) =>
      facts.nodeName === null
        ? scopes.some(({ nodeLabels = {} }) => mayRunOn(facts, nodeLabels))
        : facts.nodeName === object.name &&
          facts.createdAtMs <= atMs &&
          (facts.deleting || (readySinceMs ?? Infinity) > atMs - 1_000),
    ),
};
