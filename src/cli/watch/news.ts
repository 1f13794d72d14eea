// SPDX-License-Identifier: Apache-2.0
/** Prints what the console shows of an Incident, each time that it says something new. */
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { FixView, IncidentDetail, IncidentView } from '../../console/model/incident.ts';
import { runnable } from '../../console/reader.ts';
import { ScreenData } from '../../console/screen-data.ts';
import { readView } from '../../console/screens.ts';
import type { Backend } from '../../console/server.ts';
import type { AnyIncident } from '../../console/views/objects.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import { splitFixNow } from '../../control/incidents/text/fix-now.ts';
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

/** Why a fix that is in prospect waits, and the command that applies it now. */
interface Wait {
  readonly text: string;
  readonly commands: readonly string[];
}

/** In the message, the command would be wrapped as prose, and lack the flags that choose the cluster. */
const waitOf = ({ reason, message }: IncidentDetail, { settings }: Source): Wait | undefined => {
  if (reason !== WAITS) return undefined;
  const { text, command } = splitFixNow(message);
  return { text, commands: command === undefined ? [] : runnable(command, settings) };
};

const printLines = (page: Page, lines: Record<string, string | null | undefined>): void => {
  for (const [strong, text] of Object.entries(lines))
    if (text) page.beside(MARGIN, [{ strong }], text);
};

const printWait = (page: Page, { text, commands }: Wait): void => {
  page.beside(MARGIN, [{ strong: 'Fix' }], text);
  for (const command of commands) page.command(MARGIN, [], command);
};

const printIncident = (
  page: Page,
  incident: IncidentDetail,
  extras: IncidentView['extras'],
  wait: Wait | undefined,
) => {
  const { title, namespace, state, impact, cause, error, advice, source, closedMs } = incident;
  const isOver = state.text === 'Resolved' && closedMs !== null;
  const head = `${new Date().toTimeString().slice(0, 8)} ${title}, namespace ${namespace}: `;
  page.line();
  page.line({ strong: head }, isOver ? { good: state.text } : { bad: state.text });
  if (isOver) return;
  printLines(page, { Impact: impact, Cause: cause, Error: error, Log: extras?.log });
  for (const [index, { text }] of (extras?.investigation?.path ?? []).entries())
    page.beside(MARGIN, index === 0 ? [{ strong: 'Path' }] : [], text);
  if (extras?.fix) printFix(page, extras.fix);
  if (wait) printWait(page, wait);
  if ((wait?.commands ?? extras?.fix?.steps)?.length) return;
  page.beside(MARGIN, [{ strong: 'To do' }], advice.text);
  for (const command of [...advice.commands, source?.command ?? []].flat())
    page.command(MARGIN, [], command);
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

const answerOn = async ({ metadata: { namespace, name } }: AnyIncident, source: Source) => {
  const utcOffset = String(-new Date().getTimezoneOffset());
  const { incident, extras } = await readView('incident', { namespace, name, utcOffset }, source);
  if (incident.value === undefined) return [];
  const { plots, postMortem, approvals, outcomes, ...detail } = incident.value;
  const wait = extras?.fix ? undefined : waitOf(incident.value, source);
  const print = (page: Page) => printIncident(page, incident.value, extras, wait);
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
  for (; !signal.aborted; await systemClock.sleep(1_000, signal)) {
    const source = { reader: backend.reader({}), settings: backend.settings };
    problems = await sayProblems(source, problems, say);
    const { value } = await new ScreenData(source.reader, source.settings, undefined).incidents();
    if (value === undefined) continue;
    const incidents = value.filter((each) => each.status !== undefined && isFailure(each));
    const changed = incidents.filter((each) => gists.get(each.metadata.uid) !== gistOf(each));
    gists = new Map(incidents.map((each) => [each.metadata.uid, gistOf(each)]));
    for (const each of changed) yield* await answerOn(each, source);
  }
}
