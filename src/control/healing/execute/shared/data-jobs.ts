// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the running Jobs that the restart of a data store would cut off, such as a backup. A backup also holds locks,
 * so it may be the reason why the store looks stuck.
 *
 * A Job certainly uses the store if it names the store's Service as a host, or mounts its claim; that is a reason to
 * ask for approval. A Job for which it cannot be ruled out is only mentioned in the request.
 */
import { because, type Clause, note } from '../../../../base/domain/actions/approval-case.ts';
import { type Selector, selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { claimsOfPod } from '../../../../kubernetes/objects/claims.ts';
import {
  configMapsOf,
  configurationOf,
  settingsOf,
  usesOf,
} from '../../../../kubernetes/objects/configuration.ts';
import { controllerOf, runsToCompletion } from '../../../../kubernetes/objects/pod-facts.ts';
import { listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { bestEffort, type Place } from '../../../gather/reads.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { configMapHosts, podSettings } from '../../detect/investigate/settings.ts';
import type { ActionFacts, Precondition } from '../action.ts';
import { holdsNoData } from './data-at-risk.ts';

/** At most this many pods, and as many ConfigMaps, are read. Further ones count as unreadable. */
const MAX_READS = 20;
/** The text of a request is limited, and must keep room for its other warnings. */
const MAX_NAMES_LENGTH = 350;
/** A Job that is younger than this may end by itself soon. */
const SHORT_JOB_MS = 30_000;

interface JobUsingStore {
  /** Such as `Job db-backup`. */
  readonly name: string;
  /** It names the store's address or mounts its claim. Otherwise that cannot be ruled out. */
  readonly isCertain: boolean;
  readonly createdAtMs: UnixMs;
}

/** Whether Jobs may depend on the target: it is restarted as the backend of a failing client, or may hold data. */
const isStoreOrBackend = (facts: ActionFacts): boolean =>
  facts.trial?.suspicion !== 'StuckWorker' &&
  (facts.trial?.client !== undefined ||
    whyStateful(facts.target) !== null ||
    facts.target.runsStore === true);

const nameOf = (object: unknown): string => textAt(object, 'metadata', 'name');

const containersOf = (pod: unknown): readonly unknown[] => [
  ...listAt(pod, 'spec', 'initContainers'),
  ...listAt(pod, 'spec', 'containers'),
];

const listedPods = ({ dependencies }: ActionFacts) => listAt(dependencies, 'pods', 'items');

/** The unfinished pods that run to completion, such as those of Jobs. */
const runningTasks = (facts: ActionFacts): readonly unknown[] =>
  listedPods(facts).filter(
    (pod) =>
      runsToCompletion(pod) && !['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase')),
  );

/**
 * The full object of a listed pod, since a list leaves out the settings. `undefined`: it was not read; `null`: it is
 * gone.
 */
const wholePod = ({ dependencies }: ActionFacts, listed: unknown): unknown =>
  dependencies?.[`pods/${nameOf(listed)}`];

const configMapNames = (pod: unknown): readonly string[] => configMapsOf([configurationOf(pod)]);

interface Settings {
  readonly hosts: readonly string[];
  /** All words of the settings. They also catch an address that is not recognized as a host. */
  readonly words: ReadonlySet<string>;
  /** The pod uses no Secret, and all its ConfigMaps were read. */
  readonly isComplete: boolean;
}

const settingsOfPod = ({ dependencies }: ActionFacts, pod: unknown): Settings => {
  const maps = configMapNames(pod).map((name) => dependencies?.[`configmaps/${name}`]);
  const hasSecret = usesOf([configurationOf(pod)]).some(({ kind }) => kind === 'Secret');
  const values = [
    ...containersOf(pod).flatMap(settingsOf),
    ...maps.flatMap((map) => Object.values(textsAt(map, 'data'))),
  ];
  const text = values.join(' ').toLowerCase();
  return {
    hosts: [...podSettings(pod).hosts, ...maps.flatMap(configMapHosts)].map(({ host }) => host),
    // MySQL's clients take a host as `-hdb`.
    words: new Set(text.replaceAll(/(^|\s)-h/g, ' ').split(/[^a-z\d_-]+/)),
    isComplete: pod !== undefined && !hasSecret && !maps.includes(undefined),
  };
};

interface Service {
  readonly name: string;
  readonly selector: Selector;
}

/** Splits the Services of the namespace into those that select the store, and the others. */
const servicesOf = ({ surroundings, peers }: ActionFacts) => {
  const selecting = surroundings.kind === 'known' ? surroundings.value.selecting : [];
  const services = selecting.filter(({ kind }) => kind === 'Service');
  const ofStore = services.filter(({ selector }) =>
    peers.some(({ labels }) => selectorMatches(selector, labels)),
  );
  return { ofStore, others: services.filter((service) => !ofStore.includes(service)) };
};

/** Matches `db`, `db.shop.svc` and `db-0.db`, but not the `db` of another namespace or domain. */
const isHostOf = ({ name }: Service, host: string, { target, peers }: ActionFacts): boolean => {
  const parts = host.split('.');
  const startsWithPod = parts.length > 1 && peers.some((pod) => pod.name === parts[0]);
  // A host without a namespace resolves in the Job's own, which is that of the store.
  const [service, namespace = target.namespace] = parts.slice(startsWithPod ? 1 : 0);
  return service === name && namespace === target.namespace;
};

/** One pod behind each other Service that a Job names. It may pass the Job's calls on to the store. */
const calledPods = (facts: ActionFacts, { words }: Settings): readonly unknown[] =>
  servicesOf(facts)
    .others.filter(({ name }) => words.has(name))
    .flatMap(
      ({ selector }) =>
        listedPods(facts).find((pod) =>
          selectorMatches(selector, textsAt(pod, 'metadata', 'labels')),
        ) ?? [],
    );

const mentionsStore = (facts: ActionFacts, { words }: Settings): boolean =>
  servicesOf(facts).ofStore.some(({ name }) => words.has(name));

/**
 * True if a pod that the Job calls may forward to the store: it was not read, is a known proxy, or mentions the store.
 */
const mayForwardToStore = (facts: ActionFacts, listed: unknown): boolean => {
  const pod = wholePod(facts, listed);
  return pod === undefined || holdsNoData(pod) || mentionsStore(facts, settingsOfPod(facts, pod));
};

const usesStore = (facts: ActionFacts, listed: unknown, { hosts }: Settings): boolean =>
  claimsOfPod(listed).some(({ name }) => facts.peers.some(({ claims }) => claims.includes(name))) ||
  servicesOf(facts).ofStore.some((service) => hosts.some((host) => isHostOf(service, host, facts)));

/** True if the Job's use of the store cannot be ruled out. */
const mayUseStore = (facts: ActionFacts, pod: unknown, settings: Settings): boolean => {
  if (!settings.isComplete || facts.surroundings.kind === 'unknown') return true;
  if (mentionsStore(facts, settings)) return true;
  if (calledPods(facts, settings).some((called) => mayForwardToStore(facts, called))) return true;
  // A Job that runs the store's image and names no host may have the address in that image.
  const storeImages = containersOf(facts.rawTarget).map((container) => textAt(container, 'image'));
  const hasStoreImage = containersOf(pod).some((container) =>
    storeImages.includes(textAt(container, 'image')),
  );
  return hasStoreImage && settings.hosts.length === 0;
};

const jobsUsingStore = (facts: ActionFacts): readonly JobUsingStore[] =>
  runningTasks(facts).flatMap((listed) => {
    const pod = wholePod(facts, listed);
    const isGone = pod === null;
    if (isGone) return [];
    const settings = settingsOfPod(facts, pod);
    const isCertain = usesStore(facts, listed, settings);
    if (!isCertain && !mayUseStore(facts, pod, settings)) return [];
    const owner = controllerOf(listed);
    return {
      name: owner ? `${owner.kind} ${owner.name}` : `pod ${nameOf(listed)}`,
      isCertain,
      createdAtMs: Date.parse(textAt(listed, 'metadata', 'creationTimestamp')),
    };
  });

/**
 * The objects to read. It is called again with each result, and so asks for more each time: first for the list of pods,
 * then for the whole pods of Jobs, then for their ConfigMaps and the pods that they call.
 */
export const jobReads = (facts: ActionFacts): Readonly<Record<string, Place>> => {
  if (!isStoreOrBackend(facts)) return {};
  const inNamespace = { group: '', version: 'v1', namespace: facts.target.namespace };
  const placesOf = (resource: string, names: readonly string[]) =>
    [...new Set(names)]
      .slice(0, MAX_READS)
      .map((name) => [`${resource}/${name}`, { ...inNamespace, resource, name }] as const);
  const tasks = runningTasks(facts);
  const called = tasks.flatMap((each) =>
    calledPods(facts, settingsOfPod(facts, wholePod(facts, each))),
  );
  const pods = [...tasks, ...called];
  const maps = pods.flatMap((each) => configMapNames(wholePod(facts, each)));
  const details = [...placesOf('pods', pods.map(nameOf)), ...placesOf('configmaps', maps)];
  return { pods: { ...inNamespace, resource: 'pods' }, ...bestEffort(Object.fromEntries(details)) };
};

const listText = (names: readonly string[], maxLength: number): string => {
  const shown = names.filter(
    (_, index) => names.slice(0, index + 1).join(', ').length <= maxLength,
  );
  const more = names.length - shown.length;
  return [...shown, ...(more > 0 ? [`${more} more (see \`kubectl get jobs\`)`] : [])].join(', ');
};

/** A Job that certainly uses the store is a reason to ask. The others are named in a request that is made anyway. */
export const jobsAtRisk = (facts: ActionFacts): Clause | null => {
  if (!isStoreOrBackend(facts)) return null;
  const jobs = jobsUsingStore(facts);
  const certain = new Set(jobs.filter((job) => job.isCertain).map(({ name }) => name));
  const possible = new Set(jobs.map(({ name }) => name).filter((name) => !certain.has(name)));
  const using = listText([...certain], MAX_NAMES_LENGTH);
  const maybeUsing = listText([...possible], MAX_NAMES_LENGTH - using.length);
  const running: string[] = [];
  if (using) running.push(`${using}, which ${certain.size === 1 ? 'uses' : 'use'} it`);
  if (maybeUsing) running.push(`${maybeUsing}, which may use it`);
  if (running.length === 0) return null;
  const text = `a restart of ${facts.workload.ref.name} would cut off the running ${running.join(', and ')}; a Job can also hold locks that end with it`;
  return certain.size > 0 || facts.needsApproval ? because('DataAtRisk', text) : note(text);
};

/** A Job's name without the scheduled time at its end, so that all Jobs of a CronJob have the same series. */
const seriesOf = ({ name }: JobUsingStore): string => name.replace(/-\d{8,}$/, '');

/**
 * The Jobs that have begun to use the store since approval was requested. There are none if the action is no request,
 * or if another pod than the one in the request is being checked.
 */
const jobsSinceRequest = (facts: ActionFacts): readonly JobUsingStore[] => {
  const { record, history } = facts;
  const askedAtMs = history.find(({ name }) => name === record.name)?.createdAtMs;
  if (record.spec?.mode !== 'Approve' || askedAtMs === undefined) return [];
  if (record.spec.target.uid !== facts.target.uid || !isStoreOrBackend(facts)) return [];
  const jobs = jobsUsingStore(facts);
  // Later runs of a CronJob that the request names are covered too. They pile up behind a stuck store, and would
  // otherwise end one request after the other.
  const namedSeries = new Set(jobs.filter((job) => job.createdAtMs <= askedAtMs).map(seriesOf));
  return jobs.filter((job) => job.isCertain && !namedSeries.has(seriesOf(job)));
};

const newJobText = (job: JobUsingStore | undefined, { workload }: ActionFacts): string | null =>
  job ? `${job.name} has begun to use ${workload.ref.name} since the request was made` : null;

/**
 * An approval covers only the Jobs that its request has named. A new Job first only delays the action (`TargetBusy`),
 * since it may end soon. Once it has run for longer, the request ends (`TargetChanged`), so that a new one can name the
 * Job. The second row matches every new Job, and must therefore stay last.
 */
export const jobPreconditions: readonly Precondition[] = [
  {
    title: 'For a store: does the request name each Job that has used it for 30 s or more?',
    reason: 'TargetChanged',
    objection: (facts) => {
      const job = jobsSinceRequest(facts).find(
        (each) => facts.nowMs - each.createdAtMs >= SHORT_JOB_MS,
      );
      return newJobText(job, facts);
    },
  },
  {
    title: 'For a store: have the shorter Jobs ended that began to use it after the request?',
    reason: 'TargetBusy',
    objection: (facts) => newJobText(jobsSinceRequest(facts)[0], facts),
  },
];
