// SPDX-License-Identifier: Apache-2.0
/**
 * The console with 10,000 pods, 500 services and 1,000 Incidents: the time until its server has a view, and until
 * Chromium shows the screen in a new tab. The analysis engine, the operator's routes, the console's server and its page are real
 * and share this process; there is no API server. `node test/bench/console.ts [--quick] [--json FILE]`.
 */
import { writeFileSync } from 'node:fs';
import { pageAssets } from '../../src/console/page-assets.ts';
import { startConsole } from '../../src/console/server.ts';
import { incident, incidentStatus } from '../fixtures/api/records.ts';
import { fixedReader, SETTINGS } from '../fixtures/console/fixed-reader.ts';
import { Fleet, workloadOf } from '../fixtures/console/fleet.ts';
import { openTab, startBrowser } from '../rig/browser.ts';
import { consoleClient } from '../rig/console-client.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const flags = benchFlags(COMMON_FLAGS);
const [SERVICES, REPLICAS, INCIDENTS] = [500, 20, 1_000];
const RUNS = flags.quick ? 3 : 11;
const FAILING = Array.from({ length: 20 }, (_, index) => 7 + 24 * index);

const fleet = new Fleet(SERVICES, REPLICAS);
fleet.run(flags.quick ? 20 : 60, FAILING);

const incidents = Array.from({ length: INCIDENTS }, (_, index) => {
  const { namespace, ...workload } = workloadOf(FAILING[index] ?? index % SERVICES);
  const { openedAt } = incidentStatus;
  const name = `incident-${index}`;
  const closed = { state: 'Resolved', reason: 'Effective', closedAt: openedAt };
  return {
    kind: 'Incident',
    metadata: {
      name,
      namespace,
      uid: name,
      resourceVersion: '1',
      generation: 1,
      creationTimestamp: openedAt,
    },
    spec: { ...incident.spec, subject: { ...incident.spec.subject, workload } },
    status: { ...incidentStatus, ...(index < FAILING.length ? { state: 'Open' } : closed) },
  };
});

const reader = fixedReader(incidents, fleet.reader());
const backend = { settings: SETTINGS, reader: () => reader, writers: null, revision: null };
const server = await startConsole(backend, await pageAssets(), 0);
const client = consoleClient(server.url);
const browser = await startBrowser();

/** The first run, which parses the objects and compiles the code, and the median of all. */
const timed = async (run: () => Promise<number>) => {
  const all: number[] = [];
  for (let count = 0; count < RUNS; count++) all.push(Math.round(await run()));
  return { first: all[0], median: all.toSorted((a, b) => a - b)[Math.floor(RUNS / 2)] };
};

const measure = async (name: 'overview' | 'map', route: string, selector: string) => {
  let bytes = 0;
  const served = await timed(async () => {
    const startMs = performance.now();
    bytes = JSON.stringify(await client.view(name)).length;
    return performance.now() - startMs;
  });
  const shown = await timed(async () => {
    const { page } = await openTab(browser, server.url.replace('#key', `#${route}?key`));
    const isShown = `new Promise(function check(resolve) {
      if (document.querySelector('${selector}')) resolve(performance.now());
      else requestAnimationFrame(() => check(resolve));
    })`;
    const sinceNavigationMs = await page.evaluate(isShown);
    await page.close();
    return Number(sinceNavigationMs);
  });
  return {
    screen: name,
    firstViewMs: served.first,
    viewMs: served.median,
    firstScreenMs: shown.first,
    screenMs: shown.median,
    kib: Math.round(bytes / 1_024),
  };
};

try {
  const rows = [await measure('overview', '/', '.headline'), await measure('map', '/map', '.node')];
  const { totals } = await client.view('overview');
  const { value: map } = (await client.view('map')).map;
  const size = {
    pods: totals.value?.pods,
    services: map?.totalNodes,
    drawnNodes: map?.nodes.length,
    drawnEdges: map?.edges.length,
  };
  console.table(rows);
  console.table([size]);
  if (flags.json !== undefined)
    writeFileSync(
      flags.json,
      `${JSON.stringify(
        rows.map((row) => ({ ...row, ...size })),
        null,
        2,
      )}\n`,
    );
} finally {
  await Promise.all([browser.close(), server.close()]);
}
