// SPDX-License-Identifier: Apache-2.0
/**
 * Which releases of etcd can carry a repair to its end. It is checked until the first step that cannot be undone has
 * been taken; after that, stopping would be worse than going on.
 */
import type { Probe } from '../../../../analysis/quorum/observation.ts';
import type { Repair } from '../../../../api/repair.ts';
import type { Why } from '../../../../base/domain/reasons/controllers.ts';
import { isIrreversible } from './request.ts';

/** The etcd that runs would leave the repair stuck halfway. */
const UNSUPPORTED_VERSION = 'UnsupportedVersion';

interface Requirement {
  /** The first suitable release of each minor version, oldest first. Later minor versions are suitable too. */
  readonly since: readonly string[];
  /** What goes wrong with an older one, and what else can be done. */
  readonly otherwise: string;
}

const RESTORE = 'upgrade that pod, or restore its snapshot by hand with `etcdctl snapshot restore`';

const LEARNERS: Requirement = {
  since: ['3.4.0'],
  otherwise: 'does not support learners: upgrade it',
};

/** etcd-io/etcd#20009: a forced start could use a commit index that was behind what the member had applied. */
const FORCED_START: Requirement = {
  since: ['3.5.22', '3.6.1', '3.7.0'],
  otherwise: `can keep old members after --force-new-cluster: ${RESTORE}`,
};

/** etcd-io/etcd#20893 */
const FORCED_START_WITH_LEARNER: Requirement = {
  since: ['3.5.25', '3.6.6', '3.7.0'],
  otherwise: `can keep a learner after --force-new-cluster: ${RESTORE}`,
};

/** etcd-io/etcd#21640: the leader had to be connected to every voter, also to add a learner. */
const addingWithout = ({ id, name }: Repair['members'][number]): Requirement => ({
  since: ['3.5.30', '3.6.11', '3.7.0'],
  otherwise: `cannot add a member while ${name} is down too: bring that member back, or remove it with \`etcdctl member remove ${id}\``,
});

const parse = (version: string | undefined) => {
  const [, major, minor, patch, prerelease] =
    /^v?(\d+)\.(\d+)\.(\d+)(-(?:alpha|beta|rc))?/.exec(version ?? '') ?? [];
  if (patch === undefined) return null;
  // A prerelease comes before the release of its number.
  return {
    line: 1000 * Number(major) + Number(minor),
    patch: Number(patch) - (prerelease ? 1 : 0),
  };
};

const unmetRequirement = ({ name, view }: Probe, { since, otherwise }: Requirement): Why | null => {
  const version = view.kind === 'ok' ? view.value.version : undefined;
  const runs = parse(version);
  if (runs === null)
    return { reason: 'FactMissing', message: `${name} does not report its etcd version` };
  const first = since
    .flatMap((each) => parse(each) ?? [])
    .findLast(({ line }) => line <= runs.line);
  return first !== undefined && (first.line < runs.line || first.patch <= runs.patch)
    ? null
    : {
        reason: UNSUPPORTED_VERSION,
        message: `${name} runs etcd ${version}, which ${otherwise}. This repair needs at least ${since.join(' or ')}`,
      };
};

const requirementOf = ({ action, member, members }: Repair, probes: readonly Probe[]) => {
  if (action === 'recoverQuorum') {
    const survivor = probes.filter(({ name, view }) => name === member && view.kind === 'ok');
    const hasLearner = survivor.some(
      ({ membership }) =>
        membership.kind !== 'ok' || membership.value.members.some(({ isLearner }) => isLearner),
    );
    return { of: survivor, needs: hasLearner ? FORCED_START_WITH_LEARNER : FORCED_START };
  }
  // Any of these may lead by the time that the learner is added.
  const serving = probes.filter(({ proof }) => proof.kind === 'ok');
  const down = members.find(
    ({ name }) => name !== member && serving.every((each) => each.name !== name),
  );
  return { of: serving, needs: down === undefined ? LEARNERS : addingWithout(down) };
};

/**
 * Says why the running etcd may be unable to finish a repair. If no member responds, the step's preconditions refuse.
 */
export const versionRefusal = (repair: Repair, probes: readonly Probe[]): Why | null => {
  if (isIrreversible(repair)) return null;
  const { of, needs } = requirementOf(repair, probes);
  return of.flatMap((probe) => unmetRequirement(probe, needs) ?? [])[0] ?? null;
};
