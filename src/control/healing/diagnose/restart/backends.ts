// SPDX-License-Identifier: Apache-2.0
/**
 * Whose turn it is among the backends of a failing workload. The one that the diagnosis names goes first. Otherwise the
 * client does, and once a new process of it has failed too, the nearest backend: one without data before a store. The
 * client's recovery measures each of these trials. Pure.
 */

import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { fitsLabels } from '../../detect/availability/services.ts';
import { originOf } from '../causes/error-meanings.ts';
import { isStore } from '../causes/surroundings.ts';
import { calledServices, errorsIn } from '../changes/fault.ts';
import type { Backend } from '../model.ts';
import { namedPodUid } from './named-pod.ts';
import { DOUBT_MS, hasError, type Input } from './neighbors.ts';
import { errorOf, hadUselessTrial, hangs, hasNewProcessFailed } from './new-process.ts';
import { inOrder } from './pods.ts';
import type { TrialProposal, TrialSubject } from './trial-context.ts';

const FAILING_POD_REASONS = ['NotReady', 'KilledByProbe', 'Crashing'];

export const holdsData = ({ decision }: Input, { workload, pods }: TrialSubject): boolean =>
  decision?.leads ? isStore(decision.leads.around, workload.ref) : pods.some(whyStateful);

const subjectsOf = (input: Input, refs: readonly WorkloadRef[]): readonly TrialSubject[] =>
  refs.flatMap(({ uid }) => input.subjectOf(uid) ?? []);

/** The class of the error that the diagnosis rests on, or else of the client's. */
const classOf = (input: Input, client: TrialSubject): ErrorClass | undefined => {
  const { check, fault } = input.decision ?? {};
  const named = fault?.suspects[0].errorClass;
  if (restsOnLead(check)) return named;
  return named ?? errorOf(input, client)?.classes[0] ?? errorsIn(input.disturbance)[0];
};

/** Traces name a server whose statements fail, or a store that does not respond. Any other gets the trial for its own fault. */
const namedByTraces = (input: Input, client: TrialSubject): TrialSubject | undefined => {
  const { kind, party } = input.disturbance?.suspects[0] ?? {};
  const server = input.subjectOf(party?.workload?.uid);
  if (!server || server.workload.ref.uid === client.workload.ref.uid) return undefined;
  return kind === 'Database' || (kind === 'Silent' && holdsData(input, server))
    ? server
    : undefined;
};

const namedBackend = (input: Input, client: TrialSubject): TrialSubject | undefined => {
  const { check, fault, leads } = input.decision ?? {};
  if (!leads || !restsOnLead(check)) return namedByTraces(input, client);
  const place = fault?.suspects[0].party.workload;
  if (!place || place.uid === leads.client.uid) return undefined;
  const stale = leads.errors
    .filter(({ classes: [first] }) => first === classOf(input, client) && first !== 'PoolExhausted')
    .filter(({ classes }) => classes.some((each) => errorHas(each, 'mayComeFromClientState')))
    .map(({ workload }) => workload)
    .filter((each) => each.uid !== leads.client.uid && !isStore(leads.around, each));
  return subjectsOf(input, isStore(leads.around, place) ? [...stale, place] : [place])[0];
};

/** Sharing a Secret or a release does not show a call, so such a link counts only if it leaves no choice. */
const likeliest = (all: readonly Backend[], most: number): readonly WorkloadRef[] => {
  const addressed = all.filter(({ sources }) =>
    sources.some(({ type }) => type === 'Setting' || type === 'Error'),
  );
  const chosen = addressed.length > 0 ? addressed : all;
  return chosen.length > (addressed.length > 0 ? most : 1)
    ? []
    : chosen.toSorted((a, b) => a.hop - b.hop).map(({ server }) => server);
};

const tracedServers = (input: Input, { workload: { ref } }: TrialSubject) => {
  const { disturbance, state } = input;
  const named = disturbance?.suspects[0].party.workload;
  if (named && named.uid !== ref.uid) return [named];
  const names = calledServices(ref.namespace, disturbance);
  const services = state
    .services()
    .filter(({ namespace, name }) => namespace === ref.namespace && names.includes(name));
  return state
    .workloads(ref.namespace)
    .filter((each) => each.ref.uid !== ref.uid && services.some((one) => fitsLabels(one, each)))
    .map((each) => each.ref);
};

/** In the order in which they are tried. */
const possibleBackends = (input: Input, client: TrialSubject): readonly TrialSubject[] => {
  const [traced, error] = [tracedServers(input, client), errorOf(input, client)];
  if (traced.length > 0) return traced.length === 1 ? subjectsOf(input, traced) : [];
  const { leads } = input.decision ?? {};
  // An error that names a host outside the namespace, or is about the process, points to none of them.
  if (!leads || (error && (originOf(error) === 'Process' || (error.host && !error.server))))
    return [];
  const { uid } = error?.server ?? {};
  const onPath = leads.backends.filter(
    ({ server, workload }) => !uid || server.uid === uid || workload.uid === uid,
  );
  const { true: stores = [], false: others = [] } = Object.groupBy(onPath, ({ server }) =>
    String(isStore(leads.around, server)),
  );
  return subjectsOf(input, [...likeliest(others, 2), ...likeliest(stores, 1)]);
};

/** A client without a Ready pod may report no requests any more. */
const symptomOf = ({ workload, pods, symptoms }: TrialSubject): Evidence | undefined => {
  const own = symptoms.filter((each) => subjectKey(each) === workload.ref.uid);
  const outage = own.find((each) => FAILING_POD_REASONS.includes(each.outage?.reason ?? ''));
  const errors = own.find(({ detector }) => detector === 'ErrorRate');
  const stop = own.find((each) => each.outage?.reason === RESPONSES_STOPPED);
  return (pods.some(({ ready }) => ready) ? (errors ?? outage) : (outage ?? errors)) ?? stop;
};

const startedMs = ({ pods }: TrialSubject): number =>
  Math.min(
    ...pods.map(({ containers }) =>
      Math.min(...containers.map(({ startedAtMs }) => startedAtMs ?? Infinity)),
    ),
  );

const failsAll = (client: TrialSubject): boolean => {
  const { outage, measures } = symptomOf(client) ?? {};
  return outage !== undefined || (measures?.['errorShare'] ?? 0) >= FAILS_ALL;
};

/** A restart interrupts all clients of a store, so something must suggest that it is stuck. */
const mayHelp = (input: Input, client: TrialSubject, server: TrialSubject, isNamed: boolean) => {
  const [errorClass, named] = [classOf(input, client), isNamed ? input.decision : undefined];
  if (named?.check === 'Frozen') return true;
  // A statement that keeps its server busy would be sent again.
  if (named?.fault?.suspects[0].kind === 'SlowQuery') return false;
  if (errorClass === 'ProgramBug' || hasError(input, 'BadStatement', 'ProgramBug')) return false;
  // Pods that answer the kubelet can be reached, so the address or the network is wrong.
  const isMissed =
    hasError(input, 'Unreachable') &&
    !hasError(input, 'StoppedListening') &&
    input.state.podsOf(server.workload.ref.uid).every(({ probes }) => probes);
  if (isMissed) return false;
  const isPlain = !holdsData(input, server);
  if (errorClass) return (isPlain && isNamed) || errorHas(errorClass, 'endsWithStoreProcess');
  return isPlain || failsAll(client) || hangs(input, client);
};

export interface Turn {
  readonly subject: TrialSubject;
  readonly proposal: TrialProposal & {
    readonly suspicion: 'FailsCallers' | 'StuckStore' | 'OneReplica';
  };
  readonly isNamed: boolean;
}

const turnOf = (
  input: Input,
  client: TrialSubject,
  server: TrialSubject,
  isNamed: boolean,
): Turn | undefined => {
  const [{ workload, pods }, evidence] = [server, symptomOf(client)];
  const named = workload.desiredReplicas > 1 && namedPodUid(input.decision, workload.ref);
  const pod = named ? pods.find(({ uid }) => uid === named) : pods.toSorted(inOrder)[0];
  // A backend that is not Ready has a symptom, and with it a trial, of its own.
  if (!evidence || !pod || pods.some(({ ready }) => !ready)) return undefined;
  const isStop = evidence.outage?.reason === RESPONSES_STOPPED;
  // Responses may have been stopped on purpose.
  if (isStop && !isNamed) return undefined;
  const isDown = evidence.outage !== undefined && !isStop;
  const ofAll = holdsData(input, server) ? 'StuckStore' : 'FailsCallers';
  return {
    isNamed,
    subject: { ...server, symptoms: [evidence] },
    proposal: {
      workload,
      evidence,
      pod,
      client: client.workload.ref,
      suspicion: named && ofAll === 'FailsCallers' ? 'OneReplica' : ofAll,
      measure: isDown ? 'Readiness' : 'Errors',
      // A liveness probe takes its time to kill a container again.
      ...(isDown && evidence.outage?.reason !== 'NotReady' && { minSeconds: 60 }),
    },
  };
};

/** Without a name from the diagnosis, a backend without data still goes first if it logs a new error, or if several replicas wait together. */
const isSuspected = (input: Input, client: TrialSubject, server: TrialSubject): boolean => {
  const { uid } = server.workload.ref;
  const logs = input.decision?.leads?.errors.some(({ workload }) => workload.uid === uid) === true;
  const { outage, measures } = symptomOf(client) ?? {};
  const waitTogether =
    client.pods.length > 1 &&
    hangs(input, client) &&
    (outage
      ? client.pods.every(({ ready }) => !ready)
      : (measures?.['errorShare'] ?? 0) >= FAILS_ALL);
  return input.decision?.leads !== undefined && !holdsData(input, server) && (logs || waitTogether);
};

/** @param isClientSuspect its errors point to what it has kept, such as a password or a connection */
const inTurn = (
  input: Input,
  client: TrialSubject,
  named: TrialSubject | undefined,
  isClientSuspect: boolean,
): readonly TrialSubject[] => {
  if (!named && restsOnLead(input.decision?.check)) return [];
  const possible = possibleBackends(input, client);
  if (hadUselessTrial(input, client.workload.ref.uid) || hasNewProcessFailed(input, client))
    return named ? [named, ...possible] : possible;
  // Traces show calls that do not arrive, so the client may be keeping an old address.
  const mayMiss =
    !restsOnLead(input.decision?.check) && hasError(input, 'Unreachable', 'StoppedListening');
  if (isClientSuspect || mayMiss) return [];
  return named ? [named] : possible.filter((each) => isSuspected(input, client, each));
};

export const backendTurn = (
  input: Input,
  client: TrialSubject,
  isClientSuspect: boolean,
): Turn | undefined => {
  const [{ history, onsetMs }, named] = [input, namedBackend(input, client)];
  const hadTrial = ({ workload }: TrialSubject): boolean =>
    history.some(
      (each) => each.workloadUid === workload.ref.uid && (each.actedAtMs ?? 0) >= onsetMs,
    );
  const isRuledOut = (each: TrialSubject): boolean =>
    hadTrial(each)
      ? hadUselessTrial(input, each.workload.ref.uid)
      : startedMs(each) > onsetMs + DOUBT_MS;
  const all = inTurn(input, client, named, isClientSuspect);
  // While a backend is still named after its own trial, one of its client would not help either.
  const server =
    all.find((each) => !isRuledOut(each)) ?? all.find((each) => each === named && hadTrial(each));
  if (server === undefined) return undefined;
  const isNamed = server.workload.ref.uid === named?.workload.ref.uid;
  // A start at the onset is the likelier reason, and another would repeat it.
  const isUntouched = startedMs(server) <= onsetMs - DOUBT_MS;
  return hadTrial(server) || (isUntouched && mayHelp(input, client, server, isNamed))
    ? turnOf(input, client, server, isNamed)
    : undefined;
};
