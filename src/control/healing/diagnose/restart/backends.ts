// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a backend of a failing workload, the *client*, is next in turn for a restart. A backend that the
 * diagnosis names goes first. Otherwise the client does, and once a new process of the client has failed too, the
 * nearest backend follows: one without data before a store. Each of these trials is measured by whether the client
 * recovers.
 */

import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { isOfResponses } from '../../../../base/domain/evidence/outage.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { fitsLabels } from '../../detect/availability/services.ts';
import { originOf } from '../causes/error-meanings.ts';
import { isStore } from '../causes/surroundings.ts';
import { calledServices, errorsIn } from '../changes/fault.ts';
import type { Backend } from '../model.ts';
import { namedPodUid } from './named-pod.ts';
import { hasError, type RestartFacts, SETTLE_MS } from './neighbors.ts';
import {
  hadUselessTrial,
  hangs,
  hasNewProcessFailed,
  loggedErrorOf,
  startedMsOf,
} from './new-process.ts';
import { inOrder } from './pods.ts';
import type { TrialProposal, TrialSubject } from './trial-context.ts';

/** The outages of a client that a stuck backend can cause. */
const FAILING_POD_REASONS = ['NotReady', 'KilledByProbe', 'Crashing'];
/** With more possible backends than this, a restart would be a guess, and none is tried. */
const MAX_CANDIDATES = { withoutData: 2, stores: 1 } as const;
/** A liveness probe takes its time to kill a container again, so a trial watches for this long. */
const MIN_SURVIVAL_SECONDS = 60;

/** Returns whether a workload is a store. Its name counts as a sign only if leads were followed; its pods always do. */
export const holdsData = ({ decision }: RestartFacts, { workload, pods }: TrialSubject): boolean =>
  decision?.leads ? isStore(decision.leads.around, workload.ref) : pods.some(whyStateful);

const subjectsOf = (input: RestartFacts, refs: readonly WorkloadRef[]): readonly TrialSubject[] =>
  refs.flatMap(({ uid }) => input.subjectOf(uid) ?? []);

/**
 * Returns the class of the error that the diagnosis rests on. If a lead has decided without one, there is none.
 * Otherwise it falls back to the error that the client logs, and then to one in the traces.
 */
const errorClassOf = (input: RestartFacts, client: TrialSubject): ErrorClass | undefined => {
  const { check, fault } = input.decision ?? {};
  const decidedClass = fault?.suspects[0].errorClass;
  if (decidedClass || restsOnLead(check)) return decidedClass;
  return loggedErrorOf(input, client)?.classes[0] ?? errorsIn(input.disturbance)[0];
};

/**
 * Finds a server whose statements fail, or a store that does not respond. Any other server gets a trial for its own
 * fault.
 */
const backendNamedByTraces = (
  input: RestartFacts,
  client: TrialSubject,
): TrialSubject | undefined => {
  const { kind, party } = input.disturbance?.suspects[0] ?? {};
  const server = input.subjectOf(party?.workload?.uid);
  if (!server || server.workload.ref.uid === client.workload.ref.uid) return undefined;
  return kind === 'Database' || (kind === 'Silent' && holdsData(input, server))
    ? server
    : undefined;
};

/**
 * Finds the backend that the diagnosis names. A proxy in front of a store goes first if its error suggests stale
 * state.
 */
const namedBackend = (input: RestartFacts, client: TrialSubject): TrialSubject | undefined => {
  const { check, fault, leads } = input.decision ?? {};
  if (!leads || !restsOnLead(check)) return backendNamedByTraces(input, client);
  const cause = fault?.suspects[0].party.workload;
  if (!cause || cause.uid === leads.client.uid) return undefined;
  if (!isStore(leads.around, cause)) return input.subjectOf(cause.uid);

  const errorClass = errorClassOf(input, client);
  // The cause is a store. A proxy that logs the same error may only be keeping a dead connection or an old password,
  // and is cheaper to restart.
  const staleProxies = leads.errors
    .filter(({ classes: [first] }) => first === errorClass && first !== 'PoolExhausted')
    .filter(({ classes }) => classes.some((each) => errorHas(each, 'mayComeFromClientState')))
    .map(({ workload }) => workload)
    .filter((workload) => workload.uid !== leads.client.uid && !isStore(leads.around, workload));
  return subjectsOf(input, [...staleProxies, cause])[0];
};

/**
 * Returns the backends that a setting or an error names, the nearest first, or none if there are more than `max`. A
 * shared Secret or release does not prove a call, so a backend with only such a link counts only if it is the sole one.
 */
const likeliest = (backends: readonly Backend[], max: number): readonly WorkloadRef[] => {
  const addressed = backends.filter(({ sources }) =>
    sources.some(({ type }) => type === 'Setting' || type === 'Error'),
  );
  if (addressed.length === 0)
    return backends.length === 1 ? backends.map(({ server }) => server) : [];
  if (addressed.length > max) return [];
  return addressed.toSorted((a, b) => a.hop - b.hop).map(({ server }) => server);
};

/**
 * Returns the workloads that the failing calls go to, according to traces: the first suspect if that is not the client,
 * or else those behind the Services that the calls name.
 */
const tracedServers = (input: RestartFacts, { workload: { ref: client } }: TrialSubject) => {
  const { disturbance, state } = input;
  const cause = disturbance?.suspects[0].party.workload;
  if (cause && cause.uid !== client.uid) return [cause];
  const calledNames = calledServices(client.namespace, disturbance);
  const services = state
    .services()
    .filter(({ namespace, name }) => namespace === client.namespace && calledNames.includes(name));
  return state
    .workloads(client.namespace)
    .filter((workload) => workload.ref.uid !== client.uid)
    .filter((workload) => services.some((service) => fitsLabels(service, workload)))
    .map(({ ref }) => ref);
};

/** Returns the backends that may be at fault, in the order in which they are tried. */
const possibleBackends = (input: RestartFacts, client: TrialSubject): readonly TrialSubject[] => {
  const traced = tracedServers(input, client);
  // Traces go before logs. If they point to several servers, a restart would be a guess.
  if (traced.length > 0) return traced.length === 1 ? subjectsOf(input, traced) : [];
  const leads = input.decision?.leads;
  if (!leads) return [];
  const error = loggedErrorOf(input, client);
  // The error arises in the client itself, or (below) is about a host that is no known workload. No backend is at
  // fault.
  if (error && originOf(error) === 'Process') return [];
  const namesOutsideHost = error?.host && !error.server;
  if (namesOutsideHost) return [];

  // If the error names a server, only that server and its own backends are on the path of the call.
  const serverUid = error?.server?.uid;
  const onPath = leads.backends.filter(
    ({ server, workload: caller }) =>
      !serverUid || server.uid === serverUid || caller.uid === serverUid,
  );
  const stores = onPath.filter(({ server }) => isStore(leads.around, server));
  const withoutData = onPath.filter((backend) => !stores.includes(backend));
  return subjectsOf(input, [
    ...likeliest(withoutData, MAX_CANDIDATES.withoutData),
    ...likeliest(stores, MAX_CANDIDATES.stores),
  ]);
};

/**
 * Picks the client's symptom that measures the trial. The error rate is best while a pod is Ready. A client without a
 * Ready pod may report no requests any more, so its outage goes first.
 */
const symptomToMeasure = ({ workload, pods, symptoms }: TrialSubject): Evidence | undefined => {
  const ownSymptoms = symptoms.filter((each) => subjectKey(each) === workload.ref.uid);
  const outage = ownSymptoms.find((each) =>
    FAILING_POD_REASONS.includes(each.outage?.reason ?? ''),
  );
  const errors = ownSymptoms.find(({ detector }) => detector === 'ErrorRate');
  const stoppedResponses = ownSymptoms.find((each) => isOfResponses(each.outage));
  if (errors && pods.some(({ ready }) => ready)) return errors;
  return outage ?? errors ?? stoppedResponses;
};

const oldestStartMs = ({ pods }: TrialSubject): number => Math.min(...pods.map(startedMsOf));

const failsAll = (client: TrialSubject): boolean => {
  const { outage, measures } = symptomToMeasure(client) ?? {};
  return outage !== undefined || (measures?.['errorShare'] ?? 0) >= FAILS_ALL;
};

/**
 * Returns whether a restart of the backend may help. It interrupts all clients of a store, so something must suggest
 * that the store is stuck.
 */
const mayHelp = (
  input: RestartFacts,
  client: TrialSubject,
  server: TrialSubject,
  isNamed: boolean,
): boolean => {
  // A process that uses no CPU time is stuck, whatever errors its clients show.
  if (isNamed && input.decision?.check === 'Frozen') return true;
  // A statement that keeps its server busy would be sent again.
  if (isNamed && input.decision?.fault?.suspects[0].kind === 'SlowQuery') return false;
  const errorClass = errorClassOf(input, client);
  // A bug or a wrong statement is in the code, and would fail against a new pod too.
  if (errorClass === 'ProgramBug' || hasError(input, 'BadStatement', 'ProgramBug')) return false;
  // Pods that respond to the kubelet can be reached, so the address or the network is wrong.
  const callsGoAstray =
    hasError(input, 'Unreachable') &&
    !hasError(input, 'StoppedListening') &&
    input.state.podsOf(server.workload.ref.uid).every(({ probes }) => probes);
  if (callsGoAstray) return false;

  // A backend without data is cheap to restart, so it is enough that the diagnosis names it, or that no error speaks
  // against it. In all other cases a known error must be one that a restart ends. Without a known error, the client
  // must be failing completely or hanging.
  if (!holdsData(input, server) && (isNamed || !errorClass)) return true;
  if (errorClass) return errorHas(errorClass, 'endsWithStoreProcess');
  return failsAll(client) || hangs(input, client);
};

/** The backend that is next in turn, with its trial. */
export interface Turn {
  readonly subject: TrialSubject;
  readonly proposal: TrialProposal & {
    readonly suspicion: 'FailsCallers' | 'StuckStore' | 'OneReplica';
  };
  /** The diagnosis names this backend. Otherwise it is only next in line. */
  readonly isNamed: boolean;
}

/** Builds the trial of a backend. Returns `undefined` if there is no symptom to measure, or no pod to replace. */
const turnOf = (
  input: RestartFacts,
  client: TrialSubject,
  server: TrialSubject,
  isNamed: boolean,
): Turn | undefined => {
  const { workload, pods } = server;
  const evidence = symptomToMeasure(client);
  const namedUid =
    workload.desiredReplicas > 1 ? namedPodUid(input.decision, workload.ref) : undefined;
  const pod = namedUid ? pods.find(({ uid }) => uid === namedUid) : pods.toSorted(inOrder)[0];
  if (!evidence || !pod) return undefined;
  // A backend that is not Ready has a symptom, and with it a trial, of its own.
  if (pods.some(({ ready }) => !ready)) return undefined;
  const hasStoppedResponding = isOfResponses(evidence.outage);
  // The responses may have been stopped on purpose, so no backend is restarted on a mere guess.
  if (hasStoppedResponding && !isNamed) return undefined;

  const isClientDown = evidence.outage !== undefined && !hasStoppedResponding;
  const isClientCrashing = isClientDown && evidence.outage?.reason !== 'NotReady';
  const suspicionWithoutData = namedUid ? 'OneReplica' : 'FailsCallers';
  return {
    isNamed,
    subject: { ...server, symptoms: [evidence] },
    proposal: {
      workload,
      evidence,
      pod,
      client: client.workload.ref,
      suspicion: holdsData(input, server) ? 'StuckStore' : suspicionWithoutData,
      measure: isClientDown ? 'Readiness' : 'Errors',
      ...(isClientCrashing && { minSeconds: MIN_SURVIVAL_SECONDS }),
    },
  };
};

/** Returns whether several replicas of the client all hang, which points to something that they share. */
const allReplicasHang = (input: RestartFacts, client: TrialSubject): boolean => {
  if (client.pods.length <= 1 || !hangs(input, client)) return false;
  const { outage, measures } = symptomToMeasure(client) ?? {};
  if (outage) return client.pods.every(({ ready }) => !ready);
  return (measures?.['errorShare'] ?? 0) >= FAILS_ALL;
};

/** Returns whether a backend without data goes before its client, although the diagnosis does not name it. */
const goesBeforeClient = (
  input: RestartFacts,
  client: TrialSubject,
  server: TrialSubject,
): boolean => {
  const leads = input.decision?.leads;
  if (leads === undefined || holdsData(input, server)) return false;
  const logsNewError = leads.errors.some(
    ({ workload }) => workload.uid === server.workload.ref.uid,
  );
  return logsNewError || allReplicasHang(input, client);
};

/**
 * Returns the backends to try, in order. The list is empty while the client goes first.
 * @param isClientSuspect the client's errors point to state that it has kept, such as a password or a connection
 */
const backendsInTurn = (
  input: RestartFacts,
  client: TrialSubject,
  named: TrialSubject | undefined,
  isClientSuspect: boolean,
): readonly TrialSubject[] => {
  // A lead has decided the cause, and names no backend that could be restarted.
  if (!named && restsOnLead(input.decision?.check)) return [];
  const possible = possibleBackends(input, client);
  // The client has had its turn: a new process of it fails too.
  if (hadUselessTrial(input, client.workload.ref.uid) || hasNewProcessFailed(input, client))
    return named ? [named, ...possible] : possible;
  // Traces show calls that do not arrive, so the client may be keeping an old address.
  const mayKeepOldAddress =
    !restsOnLead(input.decision?.check) && hasError(input, 'Unreachable', 'StoppedListening');
  if (isClientSuspect || mayKeepOldAddress) return [];
  // The client has not been tried, so only a backend with evidence against it goes first.
  return named ? [named] : possible.filter((each) => goesBeforeClient(input, client, each));
};

/** Returns the backend to restart next for a client's failures, or `undefined` if it is no backend's turn. */
export const backendTurn = (
  input: RestartFacts,
  client: TrialSubject,
  isClientSuspect: boolean,
): Turn | undefined => {
  const { history, onsetMs } = input;
  const hadTrial = ({ workload }: TrialSubject): boolean =>
    history.some(
      (each) => each.workloadUid === workload.ref.uid && (each.actedAtMs ?? 0) >= onsetMs,
    );
  // A backend is ruled out if its trial did not help, or if all its pods have started well after the onset anyway.
  const isRuledOut = (backend: TrialSubject): boolean =>
    hadTrial(backend)
      ? hadUselessTrial(input, backend.workload.ref.uid)
      : oldestStartMs(backend) > onsetMs + SETTLE_MS;

  const named = namedBackend(input, client);
  const candidates = backendsInTurn(input, client, named, isClientSuspect);
  // A backend that is still named after its trial keeps the turn, because a restart of its client would not help either.
  const server =
    candidates.find((backend) => !isRuledOut(backend)) ??
    candidates.find((backend) => backend === named && hadTrial(backend));
  if (server === undefined) return undefined;

  const isNamed = server.workload.ref.uid === named?.workload.ref.uid;
  // The tests below are for a first trial. After one, the backend's pods are new and would fail them.
  if (hadTrial(server)) return turnOf(input, client, server, isNamed);
  // If the backend started near the onset, that start is the likelier cause, and a restart would repeat it.
  const ranBeforeOnset = oldestStartMs(server) <= onsetMs - SETTLE_MS;
  if (!ranBeforeOnset || !mayHelp(input, client, server, isNamed)) return undefined;
  return turnOf(input, client, server, isNamed);
};
