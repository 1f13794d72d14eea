// SPDX-License-Identifier: Apache-2.0

import {
  alertKey,
  type IgnoredAlert,
  MAX_LISTED_ALERTS,
  QUIET_MS,
  type SeenAlert,
  UNEVALUATED_TEXTS,
} from '../../base/domain/evidence/alert.ts';
import { REPORT_ONLY } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { withoutData } from '../../base/domain/telemetry/logs/quote/without-data.ts';
import type { Alert } from '../../base/domain/telemetry/polled.ts';
import { textQuote } from '../../base/domain/telemetry/quotation.ts';
import { defineSymptom, type Finding, type Watch, type WorkloadView } from '../triggers/symptom.ts';
import { AlertStore, type KnownAlerts } from './alert-store.ts';
import { matchAlert } from './match.ts';
import { type AlertParams, alertParams, boundParams } from './params.ts';

const WINDOW_MS = 300_000;
const MAX_IGNORED = 4;
/** The most important first. */
const STATES = {
  Firing: 'is firing',
  Suppressed: 'is silenced or inhibited',
  Pending: 'is pending again',
} as const;

interface Counted {
  readonly alert: Alert;
  readonly seen: SeenAlert & { readonly state: keyof typeof STATES };
}

const stateOf = ({ isPending, isSuppressed }: Alert): keyof typeof STATES =>
  isPending ? 'Pending' : isSuppressed ? 'Suppressed' : 'Firing';

const rankOf = ({ seen: { state, unevaluated, doubt } }: Counted): number =>
  4 * Object.keys(STATES).indexOf(state) +
  2 * Number(unevaluated !== undefined) +
  Number(doubt !== undefined);

const descriptionOf = ({ name, summary, unevaluated }: Alert, state: keyof typeof STATES) => {
  const start = `the alert ${name} ${STATES[state]}`;
  // Its own summary describes the condition, which may be false.
  if (unevaluated)
    return `${start}, but ${unevaluated.rule === name ? 'it' : unevaluated.rule} ${UNEVALUATED_TEXTS[unevaluated.why]}`;
  return summary ? `${start}: ${textQuote(withoutData(summary))}` : start;
};

const present = (
  { alert, seen: { state } }: Counted,
  all: readonly Counted[],
  nowMs: UnixMs,
): Finding => ({
  state: state === 'Firing' ? 'firing' : 'suspect',
  classification: 'alert',
  wording: { type: 'Alert', topic: `alert ${alert.name} ${state}` },
  key: alert.name,
  summary: descriptionOf(alert, state),
  sinceMs: Math.min(alert.sinceMs, nowMs),
  runbookUrl: alert.runbookUrl,
  measures: { alerts: all.length },
  blame: ({ ref }) => all.filter(({ seen }) => seen.podUid === ref.pod.uid).length,
});

const WITHOUT_NAMESPACE =
  'has no label `namespace`: keep that in its expression, or set it under `labels` in its alerting rule';

const seenIn = (
  alert: Alert,
  at: Pick<SeenAlert, 'object' | 'podUid' | 'container' | 'doubt'>,
  { containers }: WorkloadView,
): Counted['seen'] => {
  const { container } = at;
  const isLeftOut = container && containers.every(({ ref }) => ref.container !== container);
  return {
    name: alert.unevaluated?.rule ?? alert.name,
    sinceMs: alert.sinceMs,
    state: stateOf(alert),
    ...(alert.unevaluated && { unevaluated: alert.unevaluated.why }),
    ...(isLeftOut && {
      doubt: `names container ${container}, which is not in \`targets[].containers\``,
    }),
    ...at,
  };
};

class AlertWatch implements Watch {
  readonly #params: AlertParams;
  /** The alerts of the last {@link QUIET_MS}, by {@link alertKey} and container. */
  #recent: ReadonlyMap<string, { readonly seen: SeenAlert; readonly atMs: UnixMs }> = new Map();
  /** The names of those that have fired since the last all-clear. Any other that is pending is no symptom. */
  readonly #fired = new Set<string>();
  #presentMs = Number.NEGATIVE_INFINITY;

  constructor(given: AlertParams) {
    this.#params = given;
  }

  appliesTo({ use, workload }: WorkloadView, nowMs: UnixMs): boolean {
    return !this.#params.reportOnly || use(AlertStore).in(workload.namespace, nowMs) !== null;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const { use, workload } = view;
    const known = use(AlertStore).in(workload.namespace, nowMs);
    if (known === null)
      return { state: 'unknown', summary: 'its alerts cannot be read from Alertmanager' };
    const [{ readMs, intervalMs }, { names }] = [known, this.#params];
    const matches = known.alerts
      .filter(({ name }) => names?.includes(name) !== false)
      .map((alert) => ({ alert, match: matchAlert(alert, this.#params, workload) }));
    const counted = matches
      .flatMap(({ alert, match }): Counted | [] => {
        if (!match.counts) return [];
        const { counts: _, ...at } = match;
        return { alert, seen: seenIn(alert, at, view) };
      })
      .sort((a, b) => rankOf(a) - rankOf(b) || a.seen.sinceMs - b.seen.sinceMs);
    const ignored: readonly (IgnoredAlert & { readonly isOpen?: boolean })[] = [
      ...(names ?? []).flatMap((name) =>
        known.unplaced.has(name) ? { name, why: WITHOUT_NAMESPACE } : [],
      ),
      ...matches.flatMap(({ alert: { name, isPending }, match }) =>
        match.counts || isPending || !names ? [] : { name, ...match },
      ),
      ...counted.flatMap(({ seen: { name, state } }) =>
        names && state === 'Suppressed' ? { name, why: `${STATES[state]} in Alertmanager` } : [],
      ),
    ];
    const ignoredAlerts = [
      ...new Map(ignored.map(({ name, why }) => [name, { name, why }])).values(),
    ];
    const open = ignored.find(({ isOpen }) => isOpen);
    const fromMs = Math.max(known.sinceMs, readMs - WINDOW_MS);
    const unknown = this.#unknownAlerts(known, view);
    const alerts = this.#remember([...counted.map(({ seen }) => seen), ...unknown], readMs);
    return {
      ...(this.#ifPresent(counted, readMs, nowMs) ??
        this.#ifUnknown(unknown, readMs) ??
        (open
          ? { state: 'unknown', summary: `the alert ${open.name} is active, but ${open.why}` }
          : this.#absent(known))),
      seen: { fromMs, toMs: readMs, samples: 1 + (readMs - fromMs) / intervalMs, intervalMs },
      ...(alerts.length > 0 && { alerts }),
      ...(ignored.length > 0 && { ignoredAlerts: ignoredAlerts.slice(0, MAX_IGNORED) }),
    };
  }

  #ifPresent(counted: readonly Counted[], readMs: UnixMs, nowMs: UnixMs): Finding | undefined {
    const own = counted.filter(({ alert }) => !alert.isPending || this.#fired.has(alert.name));
    if (own[0] === undefined) return undefined;
    for (const { seen } of own)
      if (this.#fired.size < MAX_LISTED_ALERTS) this.#fired.add(seen.name);
    this.#presentMs = readMs;
    const finding = present(own[0], own, nowMs);
    return this.#params.reportOnly
      ? { ...finding, measures: { ...finding.measures, ...REPORT_ONLY } }
      : finding;
  }

  /**
   * When its query has no result, an alert is replaced by one that has another name, or lacks the labels of the series.
   * That one may not count for the workload, but the end of the first is no all-clear.
   */
  #unknownAlerts(known: KnownAlerts, { workload }: WorkloadView): readonly SeenAlert[] {
    const followed = new Set([...(this.#params.names ?? []), ...this.#fired]);
    if (followed.size === 0) return [];
    const inNamespace = known.alerts.filter(
      (each) =>
        each.unevaluated &&
        (each.owners.length === 0 || matchAlert(each, this.#params, workload).counts),
    );
    const unplaced = [...followed].flatMap((name) => known.unevaluated.get(name) ?? []);
    return [...inNamespace, ...unplaced].flatMap(({ unevaluated, sinceMs }) =>
      unevaluated && followed.has(unevaluated.rule)
        ? { name: unevaluated.rule, state: 'Unknown', unevaluated: unevaluated.why, sinceMs }
        : [],
    );
  }

  #ifUnknown([first]: readonly SeenAlert[], readMs: UnixMs): Finding | undefined {
    if (first?.unevaluated === undefined) return undefined;
    this.#presentMs = readMs;
    const summary = `the alert ${first.name} ${UNEVALUATED_TEXTS[first.unevaluated]}`;
    return { state: 'unknown', summary };
  }

  #absent({ mayLackAlerts, readMs, sinceMs }: KnownAlerts): Finding {
    if (mayLackAlerts)
      return { state: 'unknown', summary: 'Prometheus is away, so its alerts expire' };
    if (readMs - Math.max(sinceMs, this.#presentMs) < QUIET_MS)
      return { state: 'unknown', summary: 'no alert is firing, but not for long enough' };
    this.#fired.clear();
    return { state: 'fine', summary: 'no alert is firing' };
  }

  #remember(active: readonly SeenAlert[], readMs: UnixMs): readonly SeenAlert[] {
    const ending = [...this.#recent.values()]
      .filter(({ atMs }) => readMs - atMs < QUIET_MS)
      .map(({ seen, atMs }) => ({ seen: { ...seen, state: 'Ending' } as const, atMs }));
    const recent = new Map<string, { seen: SeenAlert; atMs: UnixMs }>();
    for (const each of [...active.map((seen) => ({ seen, atMs: readMs })), ...ending]) {
      const key = alertKey(each.seen) + (each.seen.container ?? '');
      if (!recent.has(key) && recent.size < MAX_LISTED_ALERTS) recent.set(key, each);
    }
    this.#recent = recent;
    return [...recent.values()].map(({ seen }) => seen);
  }
}

/** Treats an alert as a symptom. An alert never shows the cause, so only a rule acts on it alone. */
const bound = defineSymptom({
  id: 'Alert',
  title: 'An alert fires in Alertmanager',
  needs: [],
  quantity: 'alerts',
  params: boundParams,
  reference: 'the rules of your own Prometheus (Prometheus, "Alerting rules")',
  watch: (given) => new AlertWatch(given),
});

/** A policy cannot set what the operator adds to the parameters. */
export const alert = { ...bound, params: alertParams };
