// SPDX-License-Identifier: Apache-2.0
/** Prints what the console shows of an Incident, and later only the parts that are new. */
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { FixView, IncidentDetail, IncidentView } from '../../console/model/incident.ts';
import { ScreenData } from '../../console/screen-data.ts';
import { readView } from '../../console/screens.ts';
import type { Backend } from '../../console/server.ts';
import type { AnyIncident } from '../../console/views/objects.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import type { Page } from '../page.ts';
import type { Answer } from '../subcommand.ts';

type Say = (text: string) => void;

const MARGIN = 8;
const MAX_FIELDS = 8;
/** The reason of an Incident whose fix waits for more evidence, as during `rollback.startupGrace`. */
const WAITS = 'NotCorroborated';

const valueText = (value: string | null | undefined): string =>
  value === undefined ? '(not shown)' : (value ?? '(not set)');

const printFix = (page: Page, { what, fields, steps }: FixView): void => {
  page.beside(MARGIN, [{ strong: 'Fix' }], what);
  const main = fields.filter(({ isMinor }) => !isMinor);
  for (const { object, path, now, after } of main.slice(0, MAX_FIELDS))
    page.beside(MARGIN, [], `${object}, ${path}: ${valueText(now)} -> ${valueText(after)}`);
  if (main.length > MAX_FIELDS) page.beside(MARGIN, [], `and ${main.length - MAX_FIELDS} more`);
  for (const { purpose, command } of steps) {
    page.beside(MARGIN, [], { faint: `To ${purpose}:` });
    page.command(MARGIN, [], command);
  }
};

/** Says why a fix that is in prospect waits. */
const waitOf = ({ reason, message }: IncidentDetail): string | undefined =>
  reason === WAITS ? message : undefined;

const isOver = ({ state, closedMs }: IncidentDetail): boolean =>
  state.text === 'Resolved' && closedMs !== null;

/** A part of an Incident's text. It is printed again only when its `key` changes. */
interface Part {
  readonly key: string;
  readonly print: (page: Page) => void;
}

/** A sentence that differs only in a duration or a count is the same sentence. */
const wordsOf = (text: string): string => text.replaceAll(/\b\d[\d.:]* ?(?:m?s|min|[mh])?\b/g, '');

const lines = (strong: string, ...texts: readonly (string | null | undefined)[]): Part => ({
  key: `${strong} ${wordsOf(texts.join())}`,
  print: (page) => {
    for (const [index, text] of texts.entries())
      if (text) page.beside(MARGIN, index === 0 ? [{ strong }] : [], text);
  },
});

const withCommands = ({ key, print }: Part, commands: readonly string[]): Part => ({
  key: [key, ...commands].join(),
  print: (page) => {
    print(page);
    for (const command of commands) page.command(MARGIN, [], command);
  },
});

const partsOf = (
  { impact, cause, error, advice, source }: IncidentDetail,
  extras: IncidentView['extras'],
  wait: string | undefined,
): readonly Part[] => {
  const { fix, log, investigation } = extras ?? {};
  const found = Object.entries({ Impact: impact, Cause: cause, Error: error, Log: log });
  const parts = found.flatMap(([strong, text]) => (text ? lines(strong, text) : []));
  const path = (investigation?.path ?? []).map(({ text }) => text);
  if (path.length > 0) parts.push(lines('Path', ...path));
  if (fix)
    parts.push({
      key: JSON.stringify([fix.fields, fix.steps]),
      print: (page) => printFix(page, fix),
    });
  if (wait) parts.push(lines('Fix', wait));
  if (!wait && fix?.steps?.length) return parts;
  const commands = [...advice.commands, source?.command ?? []].flat();
  return [...parts, withCommands(lines('To do', advice.text), commands)];
};

const printIncident = (page: Page, incident: IncidentDetail, parts: readonly Part[]): void => {
  const { title, namespace, state } = incident;
  const head = `${new Date().toTimeString().slice(0, 8)} ${title}, namespace ${namespace}: `;
  page.line();
  page.line({ strong: head }, isOver(incident) ? { good: state.text } : { bad: state.text });
  for (const { print } of parts) print(page);
};

/** Durations and counts change all the time, and are no news. */
const gistOf = ({ status }: AnyIncident): string => {
  const { cause, release } = status?.diagnosis ?? {};
  const { state, actions, outage, reason } = status ?? {};
  return JSON.stringify([
    state,
    actions,
    outage?.reason,
    cause?.name,
    cause?.kind,
    cause?.errorClass,
    reason === WAITS && (release?.check ?? WAITS),
  ]);
};

type Source = Parameters<typeof readView>[2];

/** @param printed the state and the keys of the parts of each Incident, as last seen; it is updated */
const answerOn = async (
  { metadata: { namespace, name, uid } }: AnyIncident,
  source: Source,
  printed: Map<string, ReadonlySet<string>>,
) => {
  const utcOffset = String(-new Date().getTimezoneOffset());
  // Logs that are read live keep their data, and are not printed.
  const params = { namespace, name, utcOffset, live: 'false' };
  const { incident, extras } = await readView('incident', params, source);
  if (incident.value === undefined) return [];
  const { plots, postMortem, approvals, outcomes, ...detail } = incident.value;
  const wait = extras?.fix ? undefined : waitOf(incident.value);
  const parts = isOver(incident.value) ? [] : partsOf(incident.value, extras, wait);
  const before = printed.get(uid);
  printed.set(uid, new Set([detail.state.text, ...parts.map(({ key }) => key)]));
  const fresh = parts.filter(({ key }) => !before?.has(key));
  const print = (page: Page): void => {
    if (fresh.length > 0 || !before?.has(detail.state.text))
      printIncident(page, incident.value, fresh);
  };
  return [{ data: { ...detail, ...extras }, print }];
};

/** Says what has begun or ceased to be unreadable. Returns what is now. */
const sayProblems = async ({ reader }: Source, before: ReadonlySet<string>, say: Say) => {
  const now = new Map((await reader.problems()).map(({ what, message }) => [what, message]));
  for (const [what, message] of now) if (!before.has(what)) say(message);
  for (const what of before) if (!now.has(what)) say(`Reading ${what} again.`);
  return new Set(now.keys());
};

/** Yields until the signal aborts. */
export async function* newsOf(
  backend: Backend,
  say: Say,
  signal: AbortSignal,
): AsyncGenerator<Answer> {
  let [gists, problems] = [new Map<string, string>(), new Set<string>()];
  const printed = new Map<string, ReadonlySet<string>>();
  for (; !signal.aborted; await systemClock.sleep(1_000, signal)) {
    const source = { reader: backend.reader({}), settings: backend.settings };
    problems = await sayProblems(source, problems, say);
    const { value } = await new ScreenData(source.reader, source.settings, undefined).incidents();
    if (value === undefined) continue;
    const incidents = value.filter((each) => each.status !== undefined && isFailure(each));
    const changed = incidents.filter((each) => gists.get(each.metadata.uid) !== gistOf(each));
    gists = new Map(incidents.map((each) => [each.metadata.uid, gistOf(each)]));
    for (const uid of printed.keys()) if (!gists.has(uid)) printed.delete(uid);
    for (const each of changed) yield* await answerOn(each, source, printed);
  }
}
