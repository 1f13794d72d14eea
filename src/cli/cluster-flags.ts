// SPDX-License-Identifier: Apache-2.0

/**
 * Adds the flags that chose the cluster. Pasted without them, a command would change another one. Helm has another name
 * for the context, and argocd talks to its own server.
 */
export const withClusterFlags = (line: string, flags: readonly string[] = []): string => {
  if (line.startsWith('argocd ')) return line;
  const isHelm = line.startsWith('helm ');
  const own = flags.map((each) => (isHelm ? each.replace(/^--context/, '--kube-context') : each));
  return [line, ...own].join(' ');
};
