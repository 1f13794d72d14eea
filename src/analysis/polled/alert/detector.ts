// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { UnixMs } from '../../../base/domain/clock.ts';
import {
  defineSymptom,
  type Finding,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import type { PlacedAlert } from '../polled-store.ts';
import { PolledStore } from '../polled-store.ts';

/** A restarted Alertmanager has no alerts until Prometheus sends them again, which it does every minute. */
const QUIET_MS = 90_000;
const WINDOW_MS = 300_000;
/** Common rule sets give these severities to alerts that need no response. */
const HARMLESS: ReadonlySet<string | undefined> = new Set(['info', 'none']);

const text = z.string().min(1).max(253);
const params = z
  .object({
    names: z
      .array(text)
      .min(1)
      .max(32)
      .meta({ 'x-kubernetes-list-type': 'atomic' })
      .optional()
      .describe(
        'Names of the alerts that count. One of these that names only the namespace counts for every target. Defaults to all alerts that name the workload, one of its pods or its Service.',
      ),
    severities: z
      .array(text)
      .min(1)
      .max(8)
      .meta({ 'x-kubernetes-list-type': 'atomic' })
      .optional()
      .describe(
        'Values of the label `severity` that count. Defaults to any if `names` is set, otherwise to all but `info` and `none`.',
      ),
  })
  .describe('Watches for alerts in Alertmanager. Needs the chart value `alertmanager.url`.');

class AlertWatch implements Watch {
  readonly #params: z.output<typeof params>;
  #presentMs = Number.NEGATIVE_INFINITY;

  constructor(given: z.output<typeof params>) {
    this.#params = given;
  }

  look({ use, workload, containers }: WorkloadView, nowMs: UnixMs): Finding {
    const known = use(PolledStore).alertsIn(workload.namespace, nowMs);
    if (known === null)
      return { state: 'unknown', summary: 'its alerts cannot be read from Alertmanager' };
    const { readMs, intervalMs } = known;
    const fromMs = Math.max(known.sinceMs, readMs - WINDOW_MS);
    const seen = { fromMs, toMs: readMs, samples: 1 + (readMs - fromMs) / intervalMs, intervalMs };
    const own = known.alerts
      .filter((each) => this.#counts(each, containers[0]?.ref.workload?.uid))
      .sort((a, b) => Number(a.isSuppressed) - Number(b.isSuppressed) || a.sinceMs - b.sinceMs);
    const [first] = own;
    if (first !== undefined) {
      this.#presentMs = readMs;
      const { name, summary, isSuppressed } = first;
      const state = isSuppressed ? 'is silenced or inhibited' : 'is firing';
      return {
        state: isSuppressed ? 'suspect' : 'firing',
        classification: 'alert',
        seen,
        summary: `the alert ${name} ${state}${summary === '' ? '' : `: ${summary}`}`,
        sinceMs: Math.min(first.sinceMs, nowMs),
        runbookUrl: first.runbookUrl,
        measures: { alerts: own.length },
        blame: ({ ref }) => own.filter(({ podUid }) => podUid === ref.pod.uid).length,
      };
    }
    const unplaced = known.alerts.find(
      (each) => each.doubt !== undefined && this.#isListed(each) && this.#hasSeverity(each),
    );
    if (unplaced !== undefined) {
      const summary = `the alert ${unplaced.name} is active, but ${unplaced.doubt}: add a label such as \`deployment\` to its rule`;
      return { state: 'unknown', summary, seen };
    }
    if (known.mayLackAlerts)
      return { state: 'unknown', summary: 'Prometheus is away, so its alerts expire', seen };
    if (readMs - Math.max(known.sinceMs, this.#presentMs) < QUIET_MS)
      return { state: 'unknown', summary: 'no alert is firing, but not for long enough', seen };
    return { state: 'fine', summary: 'no alert is firing', seen };
  }

  #counts(alert: PlacedAlert, workloadUid: string | undefined): boolean {
    const isOwn = alert.workloadUid === workloadUid;
    if (!this.#hasSeverity(alert)) return false;
    if (this.#params.names === undefined) return isOwn;
    return this.#isListed(alert) && (isOwn || !alert.namesObject);
  }

  #isListed({ name }: PlacedAlert): boolean {
    return this.#params.names?.includes(name) === true;
  }

  #hasSeverity({ labels: { severity = '' } }: PlacedAlert): boolean {
    const { names, severities } = this.#params;
    return severities?.includes(severity) ?? (names !== undefined || !HARMLESS.has(severity));
  }
}

/** Treats an alert as a symptom. An alert never shows the cause, so only a rule acts on it alone. */
export const alert = defineSymptom({
  id: 'Alert',
  title: 'An alert fires in Alertmanager',
  needs: [],
  quantity: 'alerts',
  params,
  reference: 'the rules of your own Prometheus (Prometheus, "Alerting rules")',
  watch: (given) => new AlertWatch(given),
});
