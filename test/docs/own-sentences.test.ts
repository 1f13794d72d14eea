// SPDX-License-Identifier: Apache-2.0
// A message must be free to change. So what a text needs is a field, and is never found in, or cut out of, another text.
import { globSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from './markdown.ts';

const SRC = join(ROOT, 'src');
const SENTENCE =
  '(?:text|message|summary|advice|doubt|purpose|suffers|cause|fact|brief|impact|response|todo|what|plan|approvalReason)';
const SEARCH = new RegExp(
  String.raw`\.?\b${SENTENCE}\s*\??\.(?:includes|startsWith|endsWith|replace|replaceAll|split|match|indexOf|search)\(|\.(?:test|exec)\([\w.?]*\b${SENTENCE}\)`,
  'g',
);

/** A variable named `text` counts only in the folders that word our messages. Elsewhere it is the input of a parser. */
const TEXT_VARIABLE = /^text\b|\(text\)$/;
const WORDING_FOLDERS =
  '{analysis/diagnosis,cli/explain,console/views,control/{incidents,notifications,safety,healing/{diagnose,plan,report}}}/**';

/** These folders parse text from outside, and are not checked. */
const PARSERS = {
  'analysis/concurrency/observation/**': 'SQL statements',
  '{analysis/signals,base/domain/**}/logs/**': 'the logs of workloads',
  'console/timeline/**': 'the Events of Kubernetes and of autoscalers',
  'control/healing/detect/{availability,investigate}/**':
    'the messages of the kubelet and the scheduler',
  'control/quorum/adapters/**': 'the responses of databases',
  'ingestion/**': 'telemetry, and the responses of Prometheus',
};

/** How many searches a file may have, by the end of its path. */
type Allowance = Readonly<Record<string, number>>;

/** These read the words of Kubernetes, a library, a workload, a receiver or a user. */
const OUTSIDE_TEXT: Allowance = {
  'analysis/diagnosis/error-fields.ts': 2,
  'cli/scan/saved-text.ts': 2,
  'cli/undo/preview.ts': 1,
  'console/views/incident-list.ts': 1,
  'console/views/pods.ts': 1,
  'control/change/dry-run.ts': 2,
  'control/gitops/baseline.ts': 1,
  'control/notifications/mail-room.ts': 1,
  'control/notifications/receivers.ts': 1,
  'diagnose/changes/dependents.ts': 1,
  'diagnose/limits/probe.ts': 3,
  'diagnose/release/not-ready.ts': 2,
  'guards/rehearsal-accepted.ts': 2,
  'kubernetes/client/transport/connection-failure.ts': 1,
  'kubernetes/objects/foreign-text.ts': 1,
  'kubernetes/objects/image-pull.ts': 1,
  'kubernetes/objects/masked-template.ts': 1,
  'kubernetes/objects/pod-trouble.ts': 1,
  'offline/consistency/history-events.ts': 1,
  'offline/scan/remedy.ts': 1,
  'refusal-cause.ts': 7,
};

/** These only escape, punctuate, split into lines, or format times and commands, whatever the wording. */
const FORMATTING: Allowance = {
  'api/parse.ts': 1,
  'cli/backtest/question.ts': 1,
  'cli/prometheus/declared.ts': 1,
  'cli/ui/live-reader.ts': 1,
  'console/page/state/cluster.ts': 1,
  'console/views/post-mortem.ts': 1,
  'control/gitops/pull-request-text.ts': 1,
  'control/incidents/concurrency-drawing.ts': 1,
  'control/incidents/text/time.ts': 1,
  'control/incidents/text/words.ts': 1,
  'control/notifications/content.ts': 1,
  'control/notifications/formats/slack-text.ts': 1,
  'control/notifications/formats/teams.ts': 1,
};

/** These avoid a repetition by comparing two texts, whatever their wording. */
const COMPARISONS: Allowance = {
  'cli/quorum/run.ts': 1,
  'cli/doctor/databases.ts': 1,
  'execute/protocol/approval.ts': 2,
  'offline/scan/problem.ts': 4,
};

/** These do read our own messages, because a stored object has the fact only as text. Add no more. */
const STORED_AS_TEXT: Allowance = {
  'console/page/screens/incident/screen.tsx': 1,
};

const ALLOWED = Object.entries({
  ...OUTSIDE_TEXT,
  ...FORMATTING,
  ...COMPARISONS,
  ...STORED_AS_TEXT,
});
const FILES = globSync('**/*.{ts,tsx}', { cwd: SRC });

const searchesIn = (file: string): readonly string[] => {
  const searches = readFileSync(join(SRC, file), 'utf8').match(SEARCH) ?? [];
  if (searches.length === 0 || matchesGlob(file, WORDING_FOLDERS)) return searches;
  if (Object.keys(PARSERS).some((folder) => matchesGlob(file, folder))) return [];
  return searches.filter((search) => !TEXT_VARIABLE.test(search));
};

const allowedIn = (file: string): number => ALLOWED.find(([end]) => file.endsWith(end))?.[1] ?? 0;

it('no code searches a sentence', () => {
  const excess = FILES.map((file) => ({ file, searches: searchesIn(file) })).filter(
    ({ file, searches }) => searches.length > allowedIn(file),
  );
  expect(excess).toEqual([]);
});

it('each exception names one file', () => {
  const unclear = ALLOWED.filter(
    ([end]) => FILES.filter((file) => file.endsWith(end)).length !== 1,
  );
  expect(unclear).toEqual([]);
});
