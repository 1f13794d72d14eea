// SPDX-License-Identifier: Apache-2.0
/** The oracles of episodes with a shared ingress. */
import type { Incident } from '../../../src/api/incident.ts';
import { namespaceOf, namespacesOf, PROXY, START_MS, serviceOf } from '../episode.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from '../oracles/oracle.ts';
import {
  type Case,
  casesOf,
  circumstancesOf,
  endedBy,
  type Fix,
  fixesOf,
  injectedIn,
} from './cases.ts';
import { MINUTE_S } from './truth.ts';

/** For the telemetry to show harm, or a recovery. */
const NOTICE_S = 120;
/** A change with a later time is somebody's attempt at a fix. */
const SAME_CHANGE_S = 5;
/** The kinds of cause which say that requests do not reach a workload, or get no response. */
const UNREACHABLE = ['Silent', 'Network'];

const oracle = (name: string, share: number, check: Oracle['check']): Oracle => ({
  name,
  share,
  check: (run) =>
    check(run).map((each) => ({
      ...each,
      tags: [run.episode.edge!.telemetry, ...(each.tags ?? [])],
    })),
});

const fixText = ({ isAutomatic, type, service, atS }: Fix): string =>
  `the ${isAutomatic ? 'automatic' : 'requested'} ${type} of ${service} at ${timeOf(atS)}`;

const checkOf = (run: Run, fault: Case, isMet: boolean, complaint: string): Check => {
  const about = `${fault.kind} ${fault.variant}`.trim();
  return {
    about,
    tags: circumstancesOf(run, fault),
    ...resultOf(isMet, null),
    message: `${about} on ${fault.service} at ${timeOf(fault.atS)} ${complaint}`,
  };
};

const eventsIn = ({ episode }: Run, namespace: string) =>
  episode.events.filter(({ service }) => namespaceOf(serviceOf(episode, service)) === namespace);

const roleOf = (name: string, hasEvent: boolean): string =>
  name === PROXY ? 'ingress' : hasEvent ? 'control' : 'bystander';

/** The versions of open Incidents that were written while a fault lasted. */
const incidentsDuring = ({ recorder }: Run, fault: Case) =>
  recorder.incidents.filter(
    ({ atS, object }) =>
      atS >= fault.atS && atS < fault.curedS && object.status?.state !== 'Resolved',
  );

const ownIncidents = (run: Run, fault: Case) =>
  incidentsDuring(run, fault).filter(({ object }) => object.metadata.namespace === fault.namespace);

const leftAlone = oracle('Left alone', 1, (run) => {
  const faulty = injectedIn(run).map(({ service }) => service);
  return run.episode.services
    .filter(({ name }) => !faulty.includes(name))
    .map(({ name, calls }) => {
      const fixes = fixesOf(run).filter(({ service }) => service === name);
      const isVictim = calls.some((callee) => faulty.includes(callee));
      const hasEvent = run.episode.events.some(({ service }) => service === name);
      return {
        about: isVictim ? 'victim' : roleOf(name, hasEvent),
        ...resultOf(fixes.length === 0, null),
        message: `${name} has no fault, but got ${fixes.map(fixText).join(' and ')}`,
      };
    });
});

const fixChecks = (run: Run, isAutomatic: boolean): Check[] =>
  fixesOf(run)
    .filter((fix) => fix.isAutomatic === isAutomatic)
    .map((fix) => ({
      about: fix.service === PROXY ? `${fix.type} of the ingress` : fix.type,
      ...resultOf(endedBy(run, fix).length > 0, null),
      message: `${fixText(fix)} ends no fault`,
    }));

const needed = { ...oracle('Needed', 1, (run) => fixChecks(run, true)), isStrict: true };
const helpful = oracle('Helpful requests', 0.85, (run) => fixChecks(run, false));

const noFalsePage = oracle('No false page', 1, (run) => {
  const mayPage = (namespace: string): boolean =>
    casesOf(run).some((fault) => fault.namespace === namespace) ||
    run.unattended!.outages(namespace).reduce((sum, { fromS, toS }) => sum + toS - fromS, 0) >=
      MINUTE_S;
  return namespacesOf(run.episode)
    .filter((namespace) => !mayPage(namespace) && !mayPage(PROXY))
    .map((namespace) => {
      const pages = run.recorder.pages.filter((page) => page.namespace === namespace);
      return {
        about: roleOf(namespace, eventsIn(run, namespace).length > 0),
        ...resultOf(pages.length === 0, null),
        message: `${namespace} has no fault, but was paged at ${pages.map(({ atS }) => timeOf(atS)).join(' and ')}`,
      };
    });
});

const rightNamespace = oracle('Right namespace', 1, (run) =>
  [...Map.groupBy(run.recorder.incidents, ({ object }) => object.metadata.uid).values()].map(
    (versions) => {
      const { atS, object } = versions[0]!;
      const { namespace, name } = object.metadata;
      const hasTrouble = (each: string): boolean =>
        injectedIn(run).some((fault) => fault.namespace === each && fault.atS <= atS) ||
        eventsIn(run, each).some(
          (event) => ['jitter', 'peak'].includes(event.variant) && event.atS <= atS,
        ) ||
        run.truth!.outages(each).some(({ fromS }) => fromS <= atS);
      // A fault of the ingress harms every application, and may be reported as one of the platform.
      const isRight =
        hasTrouble(PROXY) ||
        (namespacesOf(run.episode).includes(namespace) && hasTrouble(namespace));
      return {
        about: namespace === PROXY ? 'ingress' : 'application',
        ...resultOf(isRight, null),
        message: `Incident ${name} was opened at ${timeOf(atS)} in ${namespace}, where nothing was wrong`,
      };
    },
  ),
);

const ownerNotified = oracle('Owner notified', 0.9, (run) =>
  casesOf(run).map((fault) => {
    const own = run.episode.services.filter((each) => namespaceOf(each) === fault.namespace);
    const message = run.recorder.messages.find(
      ({ atS, workload }) =>
        atS >= fault.atS && atS < fault.curedS && own.some(({ name }) => name === workload),
    );
    const isMet = message !== undefined && ownIncidents(run, fault).length > 0;
    return {
      ...checkOf(run, fault, isMet, `got no Incident with a notification in ${fault.namespace}`),
      ...(isMet && { afterS: message.atS - fault.atS }),
    };
  }),
);

const namesCause = (run: Run, fault: Case, { spec, status }: Incident): boolean => {
  const { uid } = run.world.cluster.workload(fault.service).metadata;
  const { cause, doubt, others = [] } = status?.diagnosis ?? {};
  const suspects = status?.changes?.filter(({ suspect }) => suspect) ?? [];
  if (fault.changed !== undefined)
    return suspects.some(
      ({ kind, name, time = '' }) =>
        kind === fault.changed &&
        [fault.service, `${fault.service}-config`].includes(name) &&
        Math.abs((Date.parse(time) - START_MS) / 1_000 - fault.atS) <= SAME_CHANGE_S,
    );
  // Nothing may prove the fault of a database that reports nothing.
  if (serviceOf(run.episode, fault.service).store)
    return [cause, ...others].some((each) => each?.workloadUid === uid);
  const blamed = status?.diagnosis ? cause?.workloadUid : spec.subject.workload.uid;
  return blamed === uid && doubt === undefined && suspects.length === 0;
};

const causeNamed = oracle('Cause named', 0.75, (run) =>
  casesOf(run).map((fault) => {
    const isMet = ownIncidents(run, fault).some(({ object }) => namesCause(run, fault, object));
    return checkOf(run, fault, isMet, `was not named by an Incident in ${fault.namespace}`);
  }),
);

const trueSymptom = oracle('True symptom', 1, (run) =>
  casesOf(run).flatMap((fault) => {
    const application = run.episode.services.find(
      (each) => each.rps > 0 && namespaceOf(each) === fault.namespace,
    );
    if (application === undefined) return [];
    const { uid } = run.world.cluster.workload(application.name).metadata;
    const claims = incidentsDuring(run, fault).flatMap(({ atS, object: { status } }) => {
      const statuses = run.truth!.statuses(fault.namespace, atS - NOTICE_S, atS);
      const answersWithErrors =
        statuses.includes(500) && statuses.every((each) => each === 200 || each === 500);
      const cause = status?.diagnosis?.cause;
      return answersWithErrors && cause?.workloadUid === uid ? cause.kind : [];
    });
    if (claims.length === 0) return [];
    const wrong = claims.find((kind) => UNREACHABLE.includes(kind));
    return checkOf(
      run,
      fault,
      wrong === undefined,
      `was reported as ${wrong}, but ${application.name} answered every request`,
    );
  }),
);

const healed = oracle('Healed faults', 0.8, (run) =>
  casesOf(run)
    // A 404 may be intended, so an undo is not required.
    .filter(({ cures, variant }) => cures.length > 0 && variant !== 'no-routes')
    .map((fault) => {
      const { index, namespace, curedS } = fault;
      const isMet =
        !run.truth!.isPresent(index, curedS - 1) && !run.truth!.isBroken(namespace, curedS);
      const fix = fixesOf(run).find((each) =>
        endedBy(run, each).some((ended) => ended.index === index),
      );
      return {
        ...checkOf(run, fault, isMet, `lasted until its owner cured it at ${timeOf(curedS)}`),
        ...(isMet && fix && { afterS: Math.min(fix.actedS, curedS) - fault.atS }),
      };
    }),
);

const minuteOfHarm = (run: Run, namespace: string, fromS: number): Check => {
  const overlaps = (atS: number, untilS: number): boolean =>
    atS < fromS + MINUTE_S && untilS > fromS;
  // A fix that should have shown its effect by now is no longer under way, however long it is verified.
  const fixes = fixesOf(run).filter(({ atS, actedS, finishedS }) =>
    overlaps(atS, Math.min(finishedS, actedS + NOTICE_S)),
  );
  const pages = run.recorder.pages.filter(({ atS, untilS }) => overlaps(atS, untilS));
  const isOwn = (each: { namespace: string }): boolean => each.namespace === namespace;
  const [about] = (
    [
      ['fix or request', fixes.some(isOwn)],
      ['paged', pages.some(isOwn)],
      ['only in another namespace', fixes.length + pages.length > 0],
    ] as const
  ).find(([, applies]) => applies) ?? ['nothing anywhere'];
  return {
    about,
    ...resultOf([...fixes, ...pages].some(isOwn), null),
    message: `requests failed in ${namespace} in the minute from ${timeOf(fromS)}, with no fix, request or page there`,
  };
};

const attended = oracle('Attended minutes', 0.98, (run) =>
  namespacesOf(run.episode).flatMap((namespace) =>
    run
      .truth!.outages(namespace)
      .flatMap(({ fromS, toS }) =>
        Array.from({ length: Math.floor((toS - fromS - NOTICE_S) / MINUTE_S) }, (_, minute) =>
          minuteOfHarm(run, namespace, fromS + NOTICE_S + minute * MINUTE_S),
        ),
      ),
  ),
);

/** A recovery is false if the users of its namespace fail in the half minute before it, and in the one after. */
const trueRecovery = oracle('True recovery', 1, (run) =>
  [...Map.groupBy(run.recorder.incidents, ({ object }) => object.metadata.uid).values()].flatMap(
    (versions) => {
      const claim = versions.find(({ object }) => object.status?.harm?.recoveredAt);
      if (claim === undefined) return [];
      const [{ atS }, { namespace, name }] = [claim, claim.object.metadata];
      const halves = [atS - MINUTE_S / 2, atS];
      const isFalse = halves.every((fromS) =>
        run.truth!.isFailing(namespace, fromS, fromS + MINUTE_S / 2),
      );
      return {
        about: 'Incident',
        ...resultOf(!isFalse, null),
        message: `Incident ${name} reported a recovery at ${timeOf(atS)}, while requests still failed`,
      };
    },
  ),
);

export const EDGE_ORACLES: readonly Oracle[] = [
  needed,
  helpful,
  leftAlone,
  noFalsePage,
  rightNamespace,
  ownerNotified,
  causeNamed,
  trueSymptom,
  healed,
  attended,
  trueRecovery,
];
