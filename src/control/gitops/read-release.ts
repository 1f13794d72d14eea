// SPDX-License-Identifier: Apache-2.0
/** Reads which repository and commits an application deployed a release from. It needs no access to Git. */
import type { ApplicationRef, GitRelease } from '../../api/incident-source.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS, managersOf } from '../../kubernetes/objects/replica-owner.ts';
import { type ReadPorts, readIfPermitted } from '../gather/reads.ts';
import {
  type Application,
  type GitOpsName,
  isValidName,
  nameOf,
  placeOf,
  readApplication,
} from './application.ts';
import { automationOfApplication } from './automation.ts';
import {
  applicationRange,
  commitsBesideEdit,
  type DeployRange,
  helmRange,
  kustomizationRange,
  type ReleaseTimes,
} from './deploys.ts';
import { withoutCredentials } from './repository-url.ts';
import { deployedBy, isShared } from './scope/neighbours.ts';

/** The part of a release that the application knows. */
export type Origin = Omit<GitRelease, 'templateHash' | 'changes' | 'patch'>;

/** How long after an apply the workload's controller may create the ReplicaSet. */
const CONTROLLER_LAG_MS = 30_000;
/** How long after a change of a HelmRelease or an Application its rollout may begin. */
const CHILD_LAG_MS = 300_000;

/** Reads an object of Flux or Argo CD; `undefined` if it is absent or cannot be read. */
export const readNamed = async (ports: ReadPorts, name: GitOpsName): Promise<unknown> => {
  const fact = isValidName(name) ? await readIfPermitted(ports, placeOf(name)) : null;
  return fact?.kind === 'known' ? (fact.value ?? undefined) : undefined;
};

/**
 * The operator may read more than Flux lets a team refer to. So a source in another namespace counts only if the
 * status of its user shows that Flux has accepted the reference. A suspended object never reports a refusal.
 */
const isAccepted = (owner: unknown, source: unknown): boolean => {
  const ready = listAt(owner, 'status', 'conditions').find(
    (each) => textAt(each, 'type') === 'Ready',
  );
  if (textAt(ready, 'reason') === 'AccessDenied') return false;
  const revision = textAt(source, 'status', 'artifact', 'revision');
  return (
    (textAt(ready, 'status') === 'True' &&
      at(ready, 'observedGeneration') === at(owner, 'metadata', 'generation')) ||
    (revision !== '' &&
      ['lastAttemptedRevision', 'lastAppliedRevision'].some(
        (field) => textAt(owner, 'status', field) === revision,
      ))
  );
};

const referenced = async (
  ports: ReadPorts,
  owner: unknown,
  ref: unknown,
  kind: GitOpsName['kind'],
) => {
  if (textAt(ref, 'kind') !== kind) return undefined;
  const home = textAt(owner, 'metadata', 'namespace');
  const namespace = textAt(ref, 'namespace') || home;
  const source = await readNamed(ports, { kind, namespace, name: textAt(ref, 'name') });
  return namespace === home || isAccepted(owner, source) ? source : undefined;
};

/** Reads the GitRepository of a Kustomization or a HelmChart. */
export const readGitRepository = async (ports: ReadPorts, owner: unknown): Promise<unknown> =>
  referenced(ports, owner, at(owner, 'spec', 'sourceRef'), 'GitRepository');

/** Reads the OCIRepository of a Kustomization. */
export const readOciRepository = async (ports: ReadPorts, owner: unknown): Promise<unknown> =>
  referenced(ports, owner, at(owner, 'spec', 'sourceRef'), 'OCIRepository');

/** Reads the HelmChart of a HelmRelease. */
export const readHelmChart = async (ports: ReadPorts, release: unknown): Promise<unknown> => {
  const ref = at(release, 'spec', 'chartRef');
  if (ref !== undefined) return referenced(ports, release, ref, 'HelmChart');
  // Flux has created this one itself, after it accepted the source.
  const [namespace = '', name = ''] = textAt(release, 'status', 'helmChart').split('/');
  return readNamed(ports, { kind: 'HelmChart', namespace, name });
};

const refOf = ({ kind, namespace, name, uid }: Application): ApplicationRef => ({
  kind,
  namespace,
  name,
  uid,
});

/** A text that is cut would name something else, so one that is too long is left out. */
const location = (url: string, branch: string, path: string): Origin => {
  const repository = withoutCredentials(url);
  const directory = path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
  return {
    ...(repository !== '' && repository.length <= 512 && { repository }),
    ...(branch !== '' && branch.length <= 255 && { branch: branch.replace(/^refs\/heads\//, '') }),
    ...(directory !== '' && directory.length <= 512 && { path: directory }),
  };
};

const fluxLocation = (repository: unknown, path: string): Origin => {
  const ref = (field: string) => textAt(repository, 'spec', 'ref', field);
  const isPinned = ['commit', 'semver', 'tag'].some((field) => ref(field) !== '');
  const branch = ref('name') === '' ? ref('branch') || 'master' : ref('name');
  const isBranch =
    repository !== undefined &&
    !isPinned &&
    (ref('name') === '' || branch.startsWith('refs/heads/'));
  return location(textAt(repository, 'spec', 'url'), isBranch ? branch : '', path);
};

const revisionsOf = (application: Application, range: DeployRange | null): Origin => {
  if (range === null)
    return {
      missing: `the history of ${nameOf(application)} shows no new commit for this rollout`,
    };
  const { good, bad } = range;
  return good.commit === '' || bad.commit === '' || good.commit === bad.commit
    ? { missing: `${nameOf(application)} did not get this release from a Git commit` }
    : { goodRevision: good.commit, badRevision: bad.commit };
};

const ofKustomization = async (
  ports: ReadPorts,
  application: Application,
  times: ReleaseTimes,
): Promise<Origin> => {
  const { raw } = application;
  const range = kustomizationRange(raw, times);
  const repository = await readGitRepository(ports, raw);
  return {
    ...fluxLocation(repository, textAt(raw, 'spec', 'path')),
    ...(repository === undefined && {
      missing: `the GitRepository of ${nameOf(application)} cannot be read, or Flux has not accepted the reference to it`,
    }),
    ...revisionsOf(application, range),
    ...(range?.good.digest && { goodDigest: range.good.digest.slice(0, 160) }),
    ...(range?.bad.digest && { badDigest: range.bad.digest.slice(0, 160) }),
  };
};

const argoLocation = (source: unknown, path: string): Origin => {
  const branch = textAt(source, 'targetRevision') || 'HEAD';
  const isBranch = textAt(source, 'chart') === '' && !/^[0-9a-f]{40}$|\*/.test(branch);
  return location(textAt(source, 'repoURL'), isBranch ? branch : '', path);
};

const ofSyncedSource = (application: Application, times: ReleaseTimes): Origin => {
  const range = applicationRange(application.raw, times);
  const source = range?.source ?? at(application.raw, 'spec', 'source');
  return {
    ...argoLocation(source, range?.path ?? textAt(source, 'path')),
    ...revisionsOf(application, range),
  };
};

const ofArgo = (application: Application, times: ReleaseTimes): Origin => {
  const automation = automationOfApplication(application.raw);
  const synced = ofSyncedSource(application, times);
  const hydrator = at(application.raw, 'spec', 'sourceHydrator');
  if (hydrator === undefined) return { ...synced, ...(automation && { automation }) };
  const { missing, goodRevision, badRevision } = synced;
  const [dry, sync] = [at(hydrator, 'drySource'), at(hydrator, 'syncSource')];
  const url = textAt(sync, 'repoURL') || textAt(dry, 'repoURL');
  return {
    ...argoLocation(dry, textAt(dry, 'path')),
    hydrated: {
      ...location(url, textAt(sync, 'targetBranch'), textAt(sync, 'path')),
      ...(badRevision !== undefined && { goodRevision, badRevision }),
    },
    missing:
      missing ??
      `${nameOf(application)} uses the source hydrator, and only \`hydrator.metadata\` in a listed repository names the commits of its dry source`,
    ...(automation && { automation }),
  };
};

/** Marks an application whose directory has the files of others too. */
const sharingOf = ({ raw }: Application): Origin =>
  isShared(deployedBy(raw)) ? { isShared: true } : {};

/** A release changes the chart, if that is in Git, or the HelmRelease itself, which another application applies. */
const ofHelmRelease = async (
  ports: ReadPorts,
  application: Application,
  times: ReleaseTimes,
  argocdNamespace: string,
): Promise<Origin> => {
  const range = helmRange(application.raw, times);
  const own = revisionsOf(application, range);
  if (range === null) return own;
  const { good, bad } = range;
  const isPinned =
    textAt(application.raw, 'spec', 'chart', 'spec', 'version').replace(/^v/, '') ===
    bad.version.replace(/^v/, '');
  if (good.digest === bad.digest && good.version !== bad.version && !isPinned) {
    const chart = await readHelmChart(ports, application.raw);
    const repository = await readGitRepository(ports, chart);
    // The version of a chart from a registry ends with its digest, which looks like a commit.
    return repository === undefined
      ? {
          missing: `${nameOf(application)} got chart version ${bad.version.slice(0, 128)} from a source that is not known to be Git`,
        }
      : { ...fluxLocation(repository, textAt(chart, 'spec', 'chart')), ...own };
  }
  const fact = await readApplication(ports, application.raw, argocdNamespace);
  const parent = fact.kind === 'known' ? fact.value : fact.missing;
  if (typeof parent === 'string' || parent.kind === 'HelmRelease')
    return { missing: `no application is known to apply ${nameOf(application)} from Git` };
  const lagged = { ...times, lagMs: CHILD_LAG_MS };
  return {
    parent: refOf(parent),
    ...sharingOf(parent),
    ...(parent.kind === 'Application'
      ? ofArgo(parent, lagged)
      : await ofKustomization(ports, parent, lagged)),
  };
};

/** Under an app of apps, a release may change the Application itself, such as its Helm values or its chart version. */
const ofAppOfApps = async (
  ports: ReadPorts,
  { raw }: Application,
  times: ReleaseTimes,
  argocdNamespace: string,
): Promise<Origin | null> => {
  const commits = commitsBesideEdit(raw, times);
  const isFromGit = ['source', 'sources']
    .flatMap((field) => managersOf(raw, field))
    .every((each) => GIT_MANAGERS.has(textAt(each, 'manager')));
  // Its manifest is reverted whole, which must not take back the release of another namespace.
  if (commits === null || !isFromGit || isShared(deployedBy(raw))) return null;
  const fact = await readApplication(ports, raw, argocdNamespace);
  const parent = fact.kind === 'known' ? fact.value : fact.missing;
  if (typeof parent === 'string' || parent.kind !== 'Application') return null;
  const origin = ofArgo(parent, { ...times, lagMs: CHILD_LAG_MS });
  return origin.badRevision && commits.every((each) => each === origin.badRevision)
    ? { parent: refOf(parent), ...sharingOf(parent), ...origin }
    : null;
};

/**
 * Leaves out the commits of an app of apps. The sources of the suspended Application show a fix in either repository,
 * and only once a sync would deploy it.
 */
export const asSuspended = (release: GitRelease): GitRelease => {
  const { application, parent, templateHash, changes, deploy } = release;
  return parent && application?.kind === 'Application'
    ? { application, templateHash, changes, ...(deploy && { deploy }) }
    : release;
};

/** Reads where a release came from. What cannot be found out is left unset, and `missing` says why. */
export const readOrigin = async (
  ports: ReadPorts,
  application: Application,
  created: Omit<ReleaseTimes, 'lagMs'>,
  argocdNamespace: string,
): Promise<Origin> => {
  const times = { ...created, lagMs: CONTROLLER_LAG_MS };
  const readers = {
    Application: async () =>
      (await ofAppOfApps(ports, application, times, argocdNamespace)) ?? ofArgo(application, times),
    Kustomization: () => ofKustomization(ports, application, times),
    HelmRelease: () => ofHelmRelease(ports, application, times, argocdNamespace),
  };
  return {
    application: refOf(application),
    ...sharingOf(application),
    ...(await readers[application.kind]()),
  };
};
