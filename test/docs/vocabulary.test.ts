// SPDX-License-Identifier: Apache-2.0
// Users search for the words of the Kubernetes documentation. This checks the string literals of src,
// which include every message, help text and CRD description.
import { parseSync } from '@swc/core';
import { describe, expect, it } from 'vitest';
import { projectFiles, textOf } from './markdown.ts';

/** Words to avoid, each with what to write instead. */
const AVOIDED: readonly (readonly [word: RegExp, instead: string])[] = [
  [/\brights\b|\bthe right to\b/i, 'permissions'],
  [/\banew\b/i, 'again'],
  [/\bformer\b/i, 'previous'],
  [/\brehears(?:e|es|ed|al|ing)\b/i, 'dry run'],
  [/\bfigures?\b/i, 'metric, sample or value'],
  [/\bnotices?\b(?![`.])/i, 'notification'],
  [/\bjudg(?:e|es|ed|ing)\b/i, 'evaluate'],
  [/\bmend(?:s|ed)?\b/i, 'fix'],
  [/\bdeeds?\b/i, 'step or action'],
  [/\b(?:is|are|was|were) told\b/i, 'is reported or is notified'],
  [/\ba person\b|\bfor people\b/i, 'a user, approval or manual intervention'],
  [/\b(?:this|its|each|next|one) life\b/i, 'container run'],
  [/\bmemory floor\b/i, 'memory baseline'],
  [/\bwhen left out\b|\bleft out:/i, 'defaults to'],
];

const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*$/gm;

/** Collects the text of every string and template below a node of the syntax tree. */
const literals = (node: unknown): readonly string[] => {
  if (typeof node !== 'object' || node === null) return [];
  const { type, value, cooked } = node as Record<string, unknown>;
  if (type === 'StringLiteral') return [String(value)];
  if (type === 'TemplateElement') return [String(cooked)];
  return Object.values(node).flatMap(literals);
};

/** Lists the avoided words in the prose of a source. A literal without a space is a name. */
const findings = (source: string): readonly string[] => {
  // Parsing takes most of the time, and few files have such a word outside their comments.
  const code = source.replace(COMMENT_LINE, '');
  if (!AVOIDED.some(([word]) => word.test(code))) return [];
  return literals(parseSync(source, { syntax: 'typescript' }))
    .filter((text) => text.includes(' '))
    .flatMap((text) =>
      AVOIDED.flatMap(([word, instead]) => {
        const found = word.exec(text)?.[0];
        return found === undefined ? [] : [`"${found}": write ${instead}`];
      }),
    );
};

describe('the vocabulary check', () => {
  it('reads strings and templates, but not comments, identifiers or names', () => {
    const source = [
      '// the former file',
      "const rights = { id: 'rehearsal', text: 'it is asked anew' };",
      // biome-ignore lint/suspicious/noTemplateCurlyInString: this is source text
      'const line = `no figures of ${rights.id}`;',
    ].join('\n');
    expect(findings(source)).toEqual([
      '"anew": write again',
      '"figures": write metric, sample or value',
    ]);
  });

  it('finds no avoided word in the messages and descriptions of src', () => {
    // That file lists the words of other programs' logs.
    const files = projectFiles(/^src\/.*\.ts$/).filter(
      (path) => !path.endsWith('quote/message-words.ts'),
    );
    expect(files.length).toBeGreaterThan(150);
    expect(
      files.flatMap((path) => findings(textOf(path)).map((finding) => `${path}: ${finding}`)),
    ).toEqual([]);
  });
});
