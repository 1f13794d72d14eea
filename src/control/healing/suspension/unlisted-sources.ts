// SPDX-License-Identifier: Apache-2.0
/**
 * Builds two conditions that warn of a policy with `git: Suspend` before any bad release. `FixRecognizable` is False
 * if the operator could not recognize a fix, as when the administrator has not listed the Git repository.
 * `Suspendable` is False if the parent of an Application would undo the suspension.
 *
 * `status/policies.ts` calls this when it refreshes a policy's status. No Git host is queried.
 */
import type { ConditionResult } from '../../../api/conditions.ts';
import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import { isSuspendable } from '../../../base/domain/cluster/workload-kinds.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import { healableIn, type WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { readIfPermitted } from '../../gather/reads.ts';
import {
  type Application,
  applicationPlaces,
  isAmong,
  nameOf,
  readApplication,
} from '../../gitops/application.ts';
import { readDesiredState } from '../../gitops/desired-state.ts';
import { parentPlaces, tolerantParent } from '../../gitops/parent.ts';
import { noteFor } from '../../gitops/suspension.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';

export type UnlistedSourcePorts = Pick<HealingPorts, 'clock' | 'cluster' | 'git'>;

const MAX_AGE_MS = 60_000;
/**
 * How many applications one refresh reads. The status waits for these reads, so the rest follow at the next
 * refresh.
 */
const APPLICATIONS_AT_ONCE = 10;

/** The last result for one application. */
interface SourceCheckResult {
  readonly atMs: MonoMs;
  /** Why a fix in Git would not be recognized. */
  readonly problems: readonly string[];
  /** Why a parent would undo a suspension. */
  readonly parents: readonly string[];
}

/** The result for an application that was never read. It is older than any other, so it is checked first. */
const UNCHECKED: SourceCheckResult = { atMs: -Number.MAX_SAFE_INTEGER, problems: [], parents: [] };

/** Shapes the cached facts of a workload like its object, as far as is needed to find its application. */
const objectOf = ({ ref, labels, annotations }: WorkloadFacts) => ({
  ...ref,
  metadata: { ...ref, labels, annotations },
});

/** Builds the condition `FixRecognizable`, which is absent unless it is False. */
export const fixCondition = (problems: readonly string[]): ConditionResult | undefined =>
  problems.length === 0
    ? undefined
    : {
        type: 'FixRecognizable',
        holds: false,
        reason: 'RevertOnly',
        message: `with \`git: Suspend\`, only a plain revert will be recognized, and a bad release is not rolled back where not even that would be. List Git repositories for this namespace in the Secret of the chart value \`gitops.existingSecret\`; read access is enough. ${[...new Set(problems)].sort().join('; ')}`,
      };

/** Builds the condition `Suspendable`, which is absent unless it is False. */
export const parentCondition = (parents: readonly string[]): ConditionResult | undefined =>
  parents.length === 0
    ? undefined
    : {
        type: 'Suspendable',
        holds: false,
        reason: 'ParentRestoresSync',
        message: `a bad deploy will not be undone: ${[...new Set(parents)].sort().join('; ')}`,
      };

export type ArgoOptions = Pick<HealingOptions, 'argocdNamespace' | 'argocdSuspendable'>;

/** Reads each application of a policy with `git: Suspend` at most once a minute. */
export class UnlistedSources {
  readonly #ports: UnlistedSourcePorts;
  readonly #argocdNamespace: string;
  readonly #suspendable: readonly string[];
  /** By uid of the policy, and by the applications that a workload names. */
  readonly #checked = new Map<string, ReadonlyMap<string, SourceCheckResult>>();

  constructor(
    ports: UnlistedSourcePorts,
    { argocdNamespace = 'argocd', argocdSuspendable = [] }: ArgoOptions,
  ) {
    this.#suspendable = argocdSuspendable;
    this.#ports = ports;
    this.#argocdNamespace = argocdNamespace;
  }

  /** Forgets all policies but these. */
  retain(uids: ReadonlySet<string>): void {
    for (const uid of this.#checked.keys()) if (!uids.has(uid)) this.#checked.delete(uid);
  }

  /**
   * Returns both conditions for a policy with `git: Suspend`. It first checks a few of the applications whose results
   * are outdated, oldest first, and remembers the new results. The others count with their last result.
   */
  async conditionsFor({
    policy,
    targets,
  }: WatchedPolicy): Promise<Record<'gitFix' | 'gitParent', ConditionResult | undefined>> {
    // Workloads that name the same applications get the same key, so only one of them is checked.
    const keyOf = (workload: WorkloadFacts): string =>
      Object.keys(applicationPlaces(objectOf(workload), this.#argocdNamespace)).join();
    const suspendable = healableIn(targets).filter(({ ref }) => isSuspendable(ref.kind));
    const before = this.#checked.get(policy.metadata.uid);
    const onePerApplication = new Map(suspendable.map((each) => [keyOf(each), each]));
    const oldestFirst = [...onePerApplication]
      .map(([key, workload]) => ({ key, workload, last: before?.get(key) ?? UNCHECKED }))
      .sort((a, b) => a.last.atMs - b.last.atMs);
    const checked = new Map(oldestFirst.map(({ key, last }) => [key, last]));
    const atMs = this.#ports.clock.monoMs();
    for (const { key, workload, last } of oldestFirst.slice(0, APPLICATIONS_AT_ONCE)) {
      if (atMs - last.atMs >= MAX_AGE_MS)
        checked.set(key, await this.#check(workload, { ...last, atMs }));
    }
    this.#checked.set(policy.metadata.uid, checked);
    return {
      gitFix: fixCondition([...checked.values()].flatMap(({ problems }) => problems)),
      gitParent: parentCondition([...checked.values()].flatMap(({ parents }) => parents)),
    };
  }

  /**
   * Checks the application of one workload. A part that cannot be read now keeps its last result.
   * @param last the previous result, which already has the time of this check
   */
  async #check(workload: WorkloadFacts, last: SourceCheckResult): Promise<SourceCheckResult> {
    const application = await readApplication(
      this.#ports,
      objectOf(workload),
      this.#argocdNamespace,
    );
    if (application.kind === 'unknown') return last;
    // A string says why the workload has no application, so there is nothing to warn of.
    if (typeof application.value === 'string') return { ...UNCHECKED, atMs: last.atMs };
    return {
      atMs: last.atMs,
      problems: (await this.#problemsOf(application.value, workload)) ?? last.problems,
      parents: (await this.#parentsOf(application.value)) ?? last.parents,
    };
  }

  /** Says why a parent would undo the suspension of an Application; `null` if a read failed. */
  async #parentsOf(application: Application): Promise<readonly string[] | null> {
    const { kind, raw } = application;
    if (kind !== 'Application' || !isAmong(this.#suspendable, application)) return [];
    // `noteFor` gives `null` if automated sync is off already. Its other arguments do not matter for that.
    const hasNothingToSuspend = noteFor(raw, '', []) === null;
    if (hasNothingToSuspend) return [];
    const read: Record<string, unknown> = {};
    for (const [name, place] of Object.entries(parentPlaces(raw, this.#argocdNamespace))) {
      const fact = await readIfPermitted(this.#ports, place);
      if (fact.kind === 'unknown') return null;
      read[name] = fact.value;
    }
    const parent = tolerantParent(raw, read, this.#argocdNamespace);
    // A string says why the parent would not tolerate a suspension.
    return typeof parent === 'string' ? [parent] : [];
  }

  /** Says why a fix in Git would not be recognized; `null` if a read failed. */
  async #problemsOf(
    application: Application,
    workload: WorkloadFacts,
  ): Promise<readonly string[] | null> {
    const ports = this.#ports;
    // Any upgrade ends the suspension of a HelmRelease, so no repository has to be read.
    if (application.kind === 'HelmRelease') return [];
    const state = await readDesiredState(ports, { application }, workload.ref);
    if (state === null) return null;
    if (state.sources.length === 0)
      return [`${nameOf(application)} has no source in Git that the operator can read`];
    const problems: string[] = [];
    for (const { url, chart } of state.sources) {
      // A source with a `chart` is a Helm repository, which need not be listed.
      if (chart === undefined && !(await ports.git?.repository(url, workload.ref.namespace)))
        problems.push(`${url} is not listed`);
    }
    return problems;
  }
}
