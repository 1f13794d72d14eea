// SPDX-License-Identifier: Apache-2.0
/** The lines that kubectl, a shell or a chat put among the objects. They are never indented, and the text of a value always is. */
import { redact } from '../../base/domain/text/redact.ts';

const ERRORS = [
  /Error from server\b|(?:error|Error): (?:--)?[A-Za-z]|F\d{4} \d\d:/,
  /Unable to connect to the server|The connection to the server /,
  /command terminated with exit code |You must specify the type of resource /,
];
const REMARKS = [
  /```|~~~|\^C$/,
  /(?:Warning|warning|WARNING):|[EWI]\d{4} \d\d:|Flag --\S+ has been deprecated/,
  /No resources found|Cluster info dumped to |Default(?:ed|ing) container /,
  /To further debug and diagnose |[A-Z][\w -]{1,40} is running at http|(?:See|Use) ['"](?:kubectl|oc) /,
  /Switched to context "|Context "\S+" modified|pod "\S+" deleted|Connection to \S+ closed\./,
  // A prompt, with or without the command.
  /(?:(?:PS )?[^\s{["]*[$%>❯] |\+ )?(?:kubectl|oc|k) /,
  /(?:\[?[\w.-]+@[\w.-]+[: ]\S*? ?[$#%]|PS \S+>|[$❯])(?: *$| (?:sudo )?(?:kubectl|oc|k) )/,
];

const anyOf = (patterns: readonly RegExp[]): string =>
  patterns.map(({ source }) => source).join('|');

/** An output may lack its last line break, and on a terminal a warning has a color. */
const LINE = new RegExp(
  `^(\\}?)(?:\\x1b\\[[\\d;]*m)?(?:(${anyOf(ERRORS)})|${anyOf(REMARKS)}).*`,
  'gm',
);
/** kubectl goes on with the other kinds after these. */
const SINGLE_KIND_ERROR =
  /\((?:Forbidden|NotFound|MethodNotAllowed)\)|doesn't have a resource type/;
const MAX = { errors: 16, length: 300 } as const;

export interface KubectlError {
  readonly text: string;
  /** Any object may be missing from the output. */
  readonly isFatal: boolean;
}

/** Leaves empty lines, so that the others keep their numbers. */
export const withoutKubectlLines = (saved: string) => {
  const lines = new Set<string>();
  const text = saved.replace(LINE, (line: string, brace: string, error?: string) => {
    if (error !== undefined && lines.size < MAX.errors * (SINGLE_KIND_ERROR.test(line) ? 1 : 2))
      lines.add(line.slice(brace.length));
    return brace;
  });
  const errors = [...lines].map(
    (line): KubectlError => ({
      text: redact(line).slice(0, MAX.length),
      isFatal: !SINGLE_KIND_ERROR.test(line),
    }),
  );
  return { text, errors };
};
