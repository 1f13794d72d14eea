// SPDX-License-Identifier: Apache-2.0
// A message must be free to change. So what a text needs is a field, and is never found in, or cut out of, another text.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from './markdown.ts';

const FOLDERS =
  'src/{analysis/diagnosis,cli/explain,console/views,control/{incidents,notifications,safety,healing/{diagnose,plan,report}}}/**/*.ts';
const SENTENCE =
  '(?:text|message|summary|advice|doubt|purpose|suffers|cause|fact|brief|impact|response|todo|what|plan|approvalReason)';
const SEARCH = new RegExp(
  String.raw`\b${SENTENCE}\s*\??\.(?:includes|startsWith|endsWith|replace|replaceAll|split|match|indexOf|search)\(|\.(?:test|exec)\([\w.?]*\b${SENTENCE}\)`,
  'g',
);

/** These read the words of Kubernetes, a workload, a receiver or a user, or only escape, punctuate and format times. */
const OF_OTHERS = {
  'analysis/diagnosis/error-fields.ts': 2,
  'console/views/incident-list.ts': 1,
  'console/views/pods.ts': 1,
  'console/views/post-mortem.ts': 1,
  'control/healing/diagnose/changes/dependents.ts': 1,
  'control/healing/diagnose/limits/probe.ts': 3,
  'control/healing/diagnose/release/not-ready.ts': 2,
  'control/incidents/concurrency-drawing.ts': 1,
  'control/incidents/text/time.ts': 1,
  'control/incidents/text/words.ts': 1,
  'control/notifications/formats/slack-text.ts': 1,
  'control/notifications/formats/teams.ts': 1,
  'control/notifications/mail-room.ts': 1,
  'control/notifications/receivers.ts': 1,
};

it('no code searches a sentence', () => {
  const counts = globSync(FOLDERS, { cwd: ROOT }).flatMap((file) => {
    const found = readFileSync(join(ROOT, file), 'utf8').match(SEARCH);
    return found ? [[file.slice('src/'.length), found.length] as const] : [];
  });
  const allowed: Readonly<Record<string, number>> = OF_OTHERS;
  expect(counts.filter(([file, count]) => count > (allowed[file] ?? 0)).map(String)).toEqual([]);
});
