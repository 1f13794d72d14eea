// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the decided cause into the *places* where new pods may end it, in the order in which they are tried. Nothing
 * here says whether a restart is allowed: rules.ts does.
 *
 * The *client* is the workload whose calls fail. A cause in a server has more than one place, because the state that
 * fails may be on either side of a connection: in the server, or in a client or a proxy that keeps an old password,
 * address or session. Only if no cause is named are backends guessed.
 */

import { FAILS_ALL, FAILS_ALONE } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { type FaultKind, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import { isReportedByCallers } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { fitsLabels } from '../../detect/availability/services.ts';
import { isSessionError, originOf } from '../causes/error-meanings.ts';
import { directBackendsOf, soleItem } from '../causes/leads.ts';
import { isStore } from '../causes/surroundings.ts';
import { blamedWorker } from '../causes/workers.ts';
import { calledServices, callersIn } from '../changes/fault.ts';
import type { Backend, Leads } from '../model.ts';
import {
  hasError,
  holdsData,
  type RestartFacts,
  SETTLE_MS,
  type ServerState,
  serverStateOf,
} from './neighbors.ts';
import { hangs, loggedErrorOf, oldestStartMs, trialsSinceOnset, wasTried } from './new-process.ts';
import { clientSymptomOf, type Place, type RestartSuspicion } from './proposal.ts';
import type { TrialSubject } from './trial-context.ts';

/** Faults that the state of a process can cause. A lack of memory or CPU is not among them. */
const PROCESS_FAULT_KINDS: readonly FaultKind[] = ['Code', 'PoolExhausted', 'Silent', 'Slow'];
/** What a server looks like to a client that calls its old address. */
const CALL_FAULT_KINDS: readonly FaultKind[] = [
  'Database',
  'Network',
  'Silent',
  'SlowQuery',
  'Upstream',
];
/** With more possible backends than this, none is guessed. */
const MAX_GUESSES = { withoutData: 2, stores: 1 } as const;

const subjectsOf = (input: RestartFacts, refs: readonly WorkloadRef[]): readonly TrialSubject[] =>
  refs.flatMap(({ uid }) => input.subjectOf(uid) ?? []);

const backendPlaces = (
  input: RestartFacts,
  client: TrialSubject,
  servers: readonly WorkloadRef[],
  isNamed: boolean,
): readonly Place[] =>
  subjectsOf(input, servers).map((subject) => ({
    subject,
    client,
    isNamed,
    suspicion: holdsData(input, subject) ? 'StuckStore' : 'FailsCallers',
  }));

/** Returns the first suspect if it reports failures itself, or else its direct callers. */
const clientsOf = ({ disturbance, affected }: RestartFacts): readonly TrialSubject[] => {
  const causeUid = disturbance?.suspects[0].party.workload?.uid;
  const reporting = affected.filter(({ symptoms }) => !symptoms.every(isReportedByCallers));
  const reportingCause = reporting.filter(({ workload }) => workload.ref.uid === causeUid);
  if (reportingCause.length > 0) return reportingCause;
  const callerUids = callersIn(disturbance).map(({ party }) => party.workload?.uid);
  return reporting.filter(({ workload }) => callerUids.includes(workload.ref.uid));
};

/**
 * Returns whether the calls that a workload makes may not arrive. If the workload is itself the suspect and `Silent`,
 * the connection errors are those of its callers, and do not count.
 */
const mayBeCutOff = (input: RestartFacts, { workload }: TrialSubject): boolean => {
  const { kind = 'Code', party } = input.disturbance?.suspects[0] ?? {};
  const failsToConnect = hasError(input, 'Unreachable', 'Timeout', 'ConnectionLost');
  return party?.workload?.uid === workload.ref.uid
    ? failsToConnect && kind !== 'Silent'
    : failsToConnect || CALL_FAULT_KINDS.includes(kind);
};

/** Names what a client has kept, if the telemetry shows that it is outdated. */
const outdatedState = (
  input: RestartFacts,
  client: TrialSubject,
  server: ServerState,
): RestartSuspicion | undefined => {
  if (hasError(input, 'LoginRefused')) return 'LoginRefused';
  if (hasError(input, 'CertificateExpired')) return 'CertificateExpired';
  // A failover would be over by now, so what is left may be connections to the previous primary.
  const mayCallOldPrimary =
    hasError(input, 'ServerState') && input.nowMs - input.onsetMs >= SETTLE_MS;
  const mayCallOldAddress = server === 'Moved' && mayBeCutOff(input, client);
  return mayCallOldPrimary || mayCallOldAddress ? 'StaleConnection' : undefined;
};

/** The clients that keep an old password, certificate or address. While the server is down, a new one would fail too. */
const outdatedClients = (input: RestartFacts): readonly Place[] =>
  clientsOf(input).flatMap((subject) => {
    const server = serverStateOf(input, subject);
    const suspicion = server === 'Down' ? undefined : outdatedState(input, subject, server);
    return suspicion ? { subject, suspicion } : [];
  });

/** The clients whose connections fail or run out, while nothing shows that their server is down. */
const disconnectedClients = (input: RestartFacts): readonly Place[] => {
  const { kind = 'Code' } = input.disturbance?.suspects[0] ?? {};
  // A driver may keep using a session that its database has ended.
  const isUnreached =
    (kind === 'Database' && hasError(input, 'ConnectionLost')) ||
    (CALL_FAULT_KINDS.includes(kind) && hasError(input, 'Unreachable'));
  const mayLeakConnections = kind === 'Database' && !hasError(input, 'Unreachable', 'ServerState');
  return clientsOf(input).flatMap((subject): readonly Place[] => {
    const server = serverStateOf(input, subject);
    if (server === 'Down' || server === 'Unclear') return [];
    const hasExhaustedPool = subject.symptoms.some(
      ({ classification }) => classification === 'pool-exhausted',
    );
    if (mayLeakConnections && hasExhaustedPool) return [{ subject, suspicion: 'PoolExhausted' }];
    // A client that is not Ready may have a probe that checks its server. So it is suspected only if that server is
    // known to be Ready.
    const mayBeClientFault = server === 'Ready' || subject.pods.every(({ ready }) => ready);
    if (!isUnreached || !mayBeClientFault || !mayBeCutOff(input, subject)) return [];
    return [{ subject, suspicion: 'StaleConnection', unreached: server }];
  });
};

/** A confirmed fault of one Ready replica is left to a `restart` step, which may need no approval. */
const isLeftToRestartStep = ({ disturbance, pods }: RestartFacts): boolean =>
  disturbance !== null &&
  isSure(disturbance) &&
  Boolean(disturbance.suspects[0].podUid) &&
  pods.length > 1 &&
  pods.every(({ ready }) => ready);

/** The workload in which the telemetry locates the fault, if the state of its processes can explain that. */
const failingWorkload = (input: RestartFacts): readonly Place[] => {
  const { disturbance, workload, pods } = input;
  const { kind = 'Code', party } = disturbance?.suspects[0] ?? {};
  if (party !== undefined && party.workload?.uid !== workload.ref.uid) return [];
  const place: Place = { subject: input, suspicion: 'Failing' };
  if (pods.some(({ ready }) => !ready)) return [place];
  // The Incident keeps another confirmed cause while the evidence of that fades. And an unconfirmed delay may as well
  // be that of a callee.
  const isConfirmed = disturbance !== null && isSure(disturbance);
  if (!isConfirmed && (input.isShownAsVictim || kind === 'Slow')) return [];
  // A revision may be blamed by time alone, so the process is next once its undo has had its turn.
  const mayBeProcess =
    PROCESS_FAULT_KINDS.includes(kind) || (input.isPastUndo && isCausedByChange(kind));
  return mayBeProcess && !isLeftToRestartStep(input) ? [place] : [];
};

/** The backends that a setting or an error names, the nearest first. Any other link counts only if it is the sole one. */
const likeliest = (backends: readonly Backend[], max: number): readonly WorkloadRef[] => {
  const addressed = backends.filter(({ sources }) =>
    sources.some(({ type }) => type === 'Setting' || type === 'Error'),
  );
  const chosen = addressed.length === 0 && backends.length === 1 ? backends : addressed;
  if (chosen.length > max) return [];
  return chosen.toSorted((a, b) => a.hop - b.hop).map(({ server }) => server);
};

/** The workloads that the failing calls go to, according to traces. */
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

/** The backends that may be at fault: one without data before a store. */
const possibleServers = (input: RestartFacts, client: TrialSubject): readonly WorkloadRef[] => {
  const traced = tracedServers(input, client);
  if (traced.length > 0) return traced.length === 1 ? traced : [];
  const leads = input.decision?.leads;
  const error = loggedErrorOf(input, client);
  const namesOutsideHost = error?.host && !error.server;
  if (!leads || namesOutsideHost || (error && originOf(error) === 'Process')) return [];
  // If the error names a server, only that server and its own backends are on the path of the call.
  const serverUid = error?.server?.uid;
  const onPath = leads.backends.filter(
    ({ server, workload: caller }) =>
      !serverUid || server.uid === serverUid || caller.uid === serverUid,
  );
  const stores = onPath.filter(({ server }) => isStore(leads.around, server));
  const withoutData = onPath.filter((backend) => !stores.includes(backend));
  return [
    ...likeliest(withoutData, MAX_GUESSES.withoutData),
    ...likeliest(stores, MAX_GUESSES.stores),
  ];
};

/** If a backend started near the onset, that start is the likelier cause, and none is guessed. */
const guessedBackends = (input: RestartFacts, client: TrialSubject): readonly Place[] => {
  const places = backendPlaces(input, client, possibleServers(input, client), false);
  const startedAtOnset = ({ subject }: Place): boolean =>
    Math.abs(oldestStartMs(subject) - input.onsetMs) < SETTLE_MS;
  return places.some(startedAtOnset) ? [] : places;
};

/**
 * Returns whether the log of a Ready client points to the other end of its calls. A lost connection does so only in
 * several replicas, and if no backend has restarted: otherwise the client may just be keeping a dead one.
 */
const logsStuckServer = (input: RestartFacts, client: TrialSubject, leads: Leads): boolean => {
  const error = loggedErrorOf(input, client);
  if (!error?.continues || originOf(error) !== 'Call' || error.classes.includes('PoolExhausted'))
    return false;
  if (client.pods.some(({ ready }) => !ready)) return false;
  const isInSeveral = error.pods.length > 1;
  if (error.classes.includes('Timeout')) return isInSeveral || client.pods.length === 1;
  const hasRestarted = leads.backends.some(({ restartedMs }) => restartedMs !== undefined);
  return error.classes[0] === 'ConnectionLost' && isInSeveral && !hasRestarted;
};

/**
 * A backend without data goes before its client if it logs a new error, if the client's log points to it, or if several
 * replicas of the client all hang.
 */
const goesBeforeClient = (input: RestartFacts, client: TrialSubject, place: Place): boolean => {
  const leads = input.decision?.leads;
  if (leads === undefined || place.suspicion === 'StuckStore') return false;
  if (leads.errors.some(({ workload }) => workload.uid === place.subject.workload.ref.uid))
    return true;
  if (logsStuckServer(input, client, leads)) return true;
  const { outage, measures } = clientSymptomOf(client) ?? {};
  const failsEverywhere = outage
    ? client.pods.every(({ ready }) => !ready)
    : (measures?.['errorShare'] ?? 0) >= FAILS_ALL;
  return client.pods.length > 1 && failsEverywhere && hangs(input, client);
};

/** The places of a cause that the telemetry names, or of a fault without a known cause. */
const placesByTelemetry = (input: RestartFacts): readonly Place[] => {
  const { kind, party } = input.disturbance?.suspects[0] ?? {};
  const client = input.subjectOf(input.decision?.leads?.client.uid) ?? clientsOf(input)[0];
  const own = failingWorkload(input);
  const clients = disconnectedClients(input);
  if (client === undefined) return [...own, ...clients];

  // A server whose statements fail, or a store that does not respond, may have no symptom of its own.
  const server = input.subjectOf(party?.workload?.uid);
  const isBackend =
    server !== undefined &&
    server.workload.ref.uid !== client.workload.ref.uid &&
    server.pods.every(({ ready }) => ready) &&
    (kind === 'Database' || (kind === 'Silent' && holdsData(input, server)));
  if (isBackend) return [...clients, ...backendPlaces(input, client, [server.workload.ref], true)];

  const guesses = guessedBackends(input, client);
  if (wasTried(input, client)) return [...guesses, ...own, ...clients];
  const early = guesses.filter((each) => goesBeforeClient(input, client, each));
  return clients.length > 0 ? [...own, ...clients] : [...early, ...own];
};

/** The suspicion against a client whose log or probe has decided the cause. */
const suspicionOnLead = (input: RestartFacts, { own: error }: Leads): RestartSuspicion => {
  const [errorClass] = error?.classes ?? [];
  // Only `Failing` lets the trial stop after the one pod that the requests single out.
  if (!error || input.symptoms.some(({ measures }) => FAILS_ALONE in measures)) return 'Failing';
  if (errorClass === 'LoginRefused' || errorClass === 'CertificateExpired') return errorClass;
  if (originOf(error) === 'Call' || isSessionError(error)) return 'StaleConnection';
  return input.decision?.check === 'OwnError' && errorClass !== 'ProgramBug'
    ? 'OwnError'
    : 'Failing';
};

/**
 * The proxies between a client and a named store that may keep what fails: a dead connection or an old password if they
 * log the same error, or the session that the store's error is about.
 */
const proxiesBefore = (input: RestartFacts, leads: Leads, store: WorkloadRef) => {
  const errorClass = input.lead?.errorClass;
  const proxies = leads.backends
    .map(({ server }) => server)
    .filter((each) => !isStore(leads.around, each));
  if (leads.errors.some((each) => each.classes[0] === errorClass && isSessionError(each))) {
    const callsStore = (proxy: WorkloadRef): boolean =>
      directBackendsOf(leads, proxy).some(({ uid }) => uid === store.uid);
    return [soleItem(proxies.filter(callsStore)) ?? []].flat();
  }
  if (errorClass === 'PoolExhausted') return [];
  return proxies.filter(({ uid }) =>
    leads.errors.some(
      ({ workload, classes }) =>
        workload.uid === uid &&
        classes[0] === errorClass &&
        classes.some((each) => errorHas(each, 'mayComeFromClientState')),
    ),
  );
};

/** The places of a cause that a log, a probe or CPU time names. */
const placesByLead = (input: RestartFacts, leads: Leads): readonly Place[] => {
  const client = input.subjectOf(leads.client.uid);
  const cause = input.lead?.party.workload;
  if (client === undefined || input.isShownAsVictim) return [];
  if (input.decision?.check === 'QueueStalled')
    return blamedWorker(input.decision)
      ? [{ subject: client, isNamed: true, suspicion: 'StuckWorker' }]
      : [];
  const place: Place = { subject: client, suspicion: suspicionOnLead(input, leads) };
  if (cause?.uid === leads.client.uid)
    return isLeftToRestartStep(input) ? [] : [{ ...place, isNamed: true }];
  // Nothing outside the cluster can be restarted, but the client may be keeping dead connections to it.
  if (!cause) return [{ ...place, unreached: 'Outside' }];

  // The client does not call a worker, so nothing on the way to it keeps any state.
  if (input.decision?.check === 'WorkerStalled')
    return subjectsOf(input, [cause]).map((subject) => ({
      subject,
      client,
      isNamed: true,
      suspicion: 'StuckWorker',
    }));

  const proxies = isStore(leads.around, cause) ? proxiesBefore(input, leads, cause) : [];
  const named = backendPlaces(input, client, [...proxies, cause], true);
  // The client is next only if no backend could be restarted. A new client would not wake a frozen one.
  const skipsClient =
    input.decision?.check === 'Frozen' ||
    named.some(({ subject }) => trialsSinceOnset(input, subject).length > 0);
  return [
    ...named,
    ...(wasTried(input, client) ? guessedBackends(input, client) : []),
    ...(skipsClient || isLeftToRestartStep(input) ? [] : [place]),
  ];
};

export const placesOf = (input: RestartFacts): readonly Place[] => {
  const leads = input.lead && input.decision?.leads;
  return [
    ...outdatedClients(input),
    ...(leads ? placesByLead(input, leads) : placesByTelemetry(input)),
  ];
};
