// SPDX-License-Identifier: Apache-2.0
// Programs, dashboards and values files that were written for a released version keep working.

import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../src/analysis/engine.ts';
import { customResourceDefinition } from '../../../src/api/crd.ts';
import type { StructuralSchema } from '../../../src/api/structural-schema.ts';
import { EventMemory } from '../../../src/kubernetes/cache/event-memory.ts';
import { inProcessAnalysis } from '../../../src/offline/simulate/in-process-analysis.ts';
import { readConfig } from '../../../src/operator/config.ts';
import { serveDecisions } from '../../../src/operator/serve/decisions.ts';
import { serveHistory } from '../../../src/operator/serve/history.ts';
import { startHttp } from '../../../src/operator/serve/http.ts';
import { serveTelemetry } from '../../../src/operator/serve/telemetry.ts';
import { registeredKinds } from '../../../tools/generate/registered.ts';
import { RELEASES, releasedCrds, releasedTexts } from '../../fixtures/released/read-released.ts';
import { incompatibilities } from './compatible.ts';
import { OFFERS } from './offers.ts';

interface Offered extends Partial<Record<keyof typeof OFFERS, readonly string[]>> {
  readonly settings: Readonly<Record<string, readonly [variable: string, value: string]>>;
  readonly routes: readonly string[];
  readonly traceMetrics: readonly string[];
}

/**
 * Defaults that left: now these limits go by the cost of an action. Stored objects have the old ones
 * written out, and keep them.
 */
const LEFT_OUT = [
  'safety',
  'safety.maxConcurrent',
  'safety.budgets',
  'safety.cooldown',
  'safety.recurrence',
  'safety.cooldown.perTarget',
  'safety.cooldown.perAction',
  'safety.recurrence.max',
].map((field) => `HealingPolicy.spec.${field}: another default`);

const crds = RELEASES.flatMap((release) =>
  releasedCrds(release).map((crd) => [crd.spec.names.kind, release, crd] as const),
);

describe.each(crds)('the CRD of %s, compared with %s', (name, release, before) => {
  const now = customResourceDefinition(registeredKinds().find(({ kind }) => kind === name)!);
  const [[was], [is]] = [before.spec.versions, now.spec.versions];

  it('is found by the names that there were', () => {
    expect({ ...now.spec, versions: [] }).toEqual({ ...before.spec, versions: [] });
    expect(is).toMatchObject({ name: was!.name, served: true, storage: true });
  });

  it('has every field and value that there was, and takes what it took', () => {
    const [old, present] = [was, is].map(
      (version) => version!.schema.openAPIV3Schema as StructuralSchema,
    );
    const found = incompatibilities(old!, present, name);
    // Only the operator writes a status. This default says that it has not, as a missing status did.
    const isUnseen = isDeepStrictEqual(present?.properties?.['status']?.default, {
      observedGeneration: 0,
    });
    const excused = [
      ...(release === '4ff5a61' ? LEFT_OUT : []),
      ...(isUnseen ? [`${name}.status: another default`] : []),
    ];
    expect(found.filter((each) => !excused.includes(each))).toEqual([]);
  });

  it('has every column and field selector that there was', () => {
    const columns = is!.additionalPrinterColumns.map((each) => [each.name, each.jsonPath]);
    for (const each of was!.additionalPrinterColumns) {
      expect(columns).toContainEqual([each.name, each.jsonPath]);
    }
    expect(is!.selectableFields ?? []).toEqual(expect.arrayContaining(was!.selectableFields ?? []));
  });
});

// Later releases are pinned in the lists that interfaces.test.ts reads.
describe.each(['4ff5a61', 'cabea28'] as const)('this version, compared with %s', (release) => {
  const offered = JSON.parse(releasedTexts(release, 'offered.json')[0]!) as Offered;

  it('takes every flag and variable that there was, with its value', () => {
    const settings = Object.entries(offered.settings);
    const flags = settings.map(([flag, [, value]]) => `${flag}=${value}`);
    const variables = Object.fromEntries(settings.map(([, setting]) => setting));
    const fromFlags = readConfig(flags, {});
    expect(readConfig([], variables)).toEqual(fromFlags);
    // Each variable is read: a wrong value is refused, or makes a difference.
    for (const [variable, value] of Object.values(offered.settings)) {
      const outcome = () => readConfig([], { [variable]: `${value}-other` });
      let config: unknown = null;
      try {
        config = outcome();
      } catch {
        continue;
      }
      expect(config, variable).not.toEqual(readConfig([], {}));
    }
  });

  it('answers on every path that there was', async () => {
    const analysis = inProcessAnalysis(createEngine({ detectors: [] }), { wallMs: () => 1e12 });
    const fine = () => ({ ok: true, message: 'ok' });
    const served = await startHttp(
      { host: '127.0.0.1', port: 0 },
      {
        healthy: fine,
        ready: fine,
        metrics: async () => ({ contentType: 'text/plain', body: '' }),
        telemetry: (url) => serveTelemetry(analysis, url, 1e12),
        decisions: (url) => serveDecisions(() => ({ isLeading: true, rows: [] }), url),
        history: (url) => serveHistory(new EventMemory(), url),
      },
    );
    const texts: string[] = [];
    for (const route of offered.routes) {
      const answer = await fetch(`http://127.0.0.1:${served.port}${route}`);
      expect([route, answer.status]).toEqual([route, 200]);
      texts.push(await answer.text());
    }
    await served.close();
    const families = texts.join('').match(/(?<=^# TYPE ).*$/gm);
    expect(families).toEqual(expect.arrayContaining([...offered.traceMetrics]));
  });

  it.each(Object.entries(OFFERS).filter(([name]) => name in offered))(
    'has all %s that there were',
    async (name, listNow) => {
      const now = new Set(await listNow());
      expect(offered[name as keyof typeof OFFERS]?.filter((each) => !now.has(each))).toEqual([]);
    },
  );
});
