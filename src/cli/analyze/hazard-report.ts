// SPDX-License-Identifier: Apache-2.0
/** The hazards of a workload, as data and as text. */

import { countedWithCommas } from '../../base/domain/text/format.ts';
import type { Hazard, HazardSearch } from '../../offline/hazards/hazards.ts';
import type { Evidence } from '../../offline/hazards/resource.ts';
import type { LearnedRoutes } from '../../offline/hazards/routes.ts';
import type { RequestSample } from '../../offline/hazards/sample.ts';
import type { Page } from '../page.ts';

/** What `-o json` prints. */
export interface HazardReport {
  readonly verdict: 'Hazard' | 'NoHazard' | 'Inconclusive';
  readonly namespace: string;
  /** `Kind/name` */
  readonly workload: string;
  readonly requests: { readonly healthy: number; readonly skipped: number };
  readonly routes: readonly string[];
  readonly net: { readonly places: number; readonly transitions: number };
  readonly markings: number;
  readonly budget: number;
  /** False: something was not searched, and the notes say what. */
  readonly complete: boolean;
  readonly hazards: readonly (Hazard & { readonly summary: string })[];
  readonly notes: readonly string[];
}

/** What was read, live or from a recording. */
export interface Sampled {
  readonly namespace: string;
  readonly sample: RequestSample;
  /** Why requests may be missing. */
  readonly gaps: readonly string[];
  readonly notes: readonly string[];
}

interface Findings extends Sampled {
  readonly learned: LearnedRoutes;
  readonly search: HazardSearch;
  readonly budget: number;
}

const MAX_SHOWN = 5;

const CAVEATS: Readonly<Record<Evidence, string | null>> = {
  observed: null,
  inferred:
    'Inferred: HikariCP validated another connection just after a statement, so the first was probably still held.',
  assumed: 'Assumed: the spans show no transactions. This holds only if the statements run in one.',
};

const isLock = ({ name }: Hazard['resources'][number]): boolean => name.startsWith('lock ');

const summaryOf = ({ routes, requests, resources }: Hazard): string => {
  const pools = resources.filter((each) => !isLock(each));
  const to = `to ${routes.join(' and ')}`;
  const [only] = pools;
  if (only?.isSizeAssumed && pools.length === 1 && requests === only.size)
    return `Concurrent requests ${to} deadlock when they take all ${only.name.replace(' ', ' of ')}`;
  const what =
    only === undefined
      ? `on ${resources.map(({ name }) => name).join(' and ')}`
      : pools.map(({ name, size }) => `the pool of ${size} (${name})`).join(' and ');
  return requests === 1
    ? `1 request ${to} deadlocks ${what}`
    : `${requests} concurrent requests ${to} deadlock ${what}`;
};

/** Why the result does not cover all requests. */
const gapsOf = ({ learned, search, budget, sample, gaps }: Findings): readonly string[] =>
  [
    ...gaps,
    learned.requests === 0 &&
      'No healthy request was seen. The workload must serve requests and send their spans, with the resource attributes of its pods. SDKs export every few seconds, so a short period may have none.',
    !search.isComplete &&
      `The budget of ${countedWithCommas(budget, 'marking')} ended before the search did: raise --budget.`,
    sample.isFull &&
      'There were too many different requests to keep them all: choose a shorter period.',
    learned.oversized > 0 &&
      `${countedWithCommas(learned.oversized, 'request')} had too many calls or locks to follow.`,
  ].filter((gap) => gap !== false);

/** What the spans cannot show, and the settings that help. */
const limitsOf = ({ learned, sample, search }: Findings): readonly string[] => {
  const isJava = sample.languages.get(sample.workload)?.includes('java') === true;
  const setting = (name: string) =>
    isJava ? ` Set OTEL_INSTRUMENTATION_JDBC_${name}_ENABLED=true to show them.` : '';
  const unclear = learned.unclear.filter(
    (route) => !search.hazards.some(({ routes }) => routes.includes(route)),
  );
  return [
    learned.bounds !== null &&
      !learned.showsAcquisitions &&
      `The spans do not show acquisitions of connections, so a deadlock of their pool may be missed.${setting('DATASOURCE')}`,
    learned.bounds === 'none' &&
      `The driver's spans do not show transactions, so consecutive statements are assumed to be in one.${setting('EXPERIMENTAL_TRANSACTION')}`,
    unclear.length > 0 &&
      `Check whether these routes return their connection before they take the next, which the spans do not show: ${unclear.join(', ')}.`,
    sample.isSampled && 'Only a sample of the traces was read, so a rare path may be missing.',
  ].filter((limit) => limit !== false);
};

/** Puts the result of the search together with what was read. */
export const hazardReport = (findings: Findings): HazardReport => {
  const { namespace, sample, learned, search, budget, notes } = findings;
  const gaps = gapsOf(findings);
  return {
    verdict: search.hazards.length > 0 ? 'Hazard' : gaps.length > 0 ? 'Inconclusive' : 'NoHazard',
    namespace,
    workload: sample.workload,
    requests: { healthy: learned.requests, skipped: learned.skipped },
    routes: learned.routes.map(({ name }) => name),
    net: { places: search.net.places.length, transitions: search.net.transitions.length },
    markings: search.markings,
    budget,
    complete: gaps.length === 0,
    hazards: search.hazards.map((hazard) => ({ summary: summaryOf(hazard), ...hazard })),
    notes: [...gaps, ...limitsOf(findings), ...notes],
  };
};

const printHazard = (page: Page, hazard: HazardReport['hazards'][number]): void => {
  const { summary, firings, waiting, resources, evidence } = hazard;
  page.line();
  page.beside(0, [], { warn: summary });
  page.line('  Firing sequence:');
  for (const { transition, times } of firings)
    page.beside(11, [`${times} x`.padStart(10)], transition);
  page.line('  Then none can continue:');
  for (const { route, requests, holds, wants } of waiting)
    page.beside(
      11,
      [`${requests} x`.padStart(10)],
      `${route} holds ${holds.join(', ')} and waits for ${wants}`,
    );
  const caveats = [
    CAVEATS[evidence],
    resources.every(isLock)
      ? 'This needs the requests to lock the same rows, which was not checked.'
      : null,
    resources.some(({ name, isSizeAssumed }) => isSizeAssumed && name.startsWith('workers '))
      ? 'This needs a server with a fixed number of threads or processes, not an event loop.'
      : null,
    ...resources
      .filter(({ isSizeAssumed }) => isSizeAssumed)
      .map(
        ({ name, size }) =>
          `The telemetry has no size for ${name}, so the net assumes ${size}. To set it, analyze the workload that has them with --${name.split(' ')[0]}.`,
      ),
  ];
  for (const caveat of caveats) if (caveat !== null) page.beside(2, [], caveat);
};

/** Prints the verdict first. */
export const printHazardReport = (page: Page, report: HazardReport, isWide: boolean): void => {
  const { verdict, namespace, workload, requests, routes, hazards } = report;
  const head = {
    Hazard: { bad: countedWithCommas(hazards.length, 'hazard') },
    NoHazard: { good: 'No hazard found' },
    Inconclusive: { warn: 'Inconclusive' },
  }[verdict];
  page.line(
    head,
    ` for ${workload} in ${namespace}: ${countedWithCommas(routes.length, 'route')} from ${countedWithCommas(requests.healthy, 'healthy request')}`,
  );
  const shown = isWide ? hazards : hazards.slice(0, MAX_SHOWN);
  for (const hazard of shown) printHazard(page, hazard);
  page.line();
  if (shown.length < hazards.length)
    page.line(`${hazards.length - shown.length} more: -o wide shows all.`);
  for (const note of report.notes) page.beside(0, [], note);
  page.beside(0, [], {
    faint:
      'This is a hint, from a model of one pod. Locks inside the process have no spans and are not in it.',
  });
};
