// SPDX-License-Identifier: Apache-2.0
import { useState } from 'preact/hooks';
import { inContext } from '../state/cluster.ts';
import { IconButton } from './icon.tsx';

/** A shell command, or YAML, with a button that copies it. */
export const Command = (props: { text: string; isYaml?: boolean }) => {
  const text = props.isYaml ? props.text : inContext(props.text);
  const [isCopied, setCopied] = useState(false);
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => {
        setCopied(true);
        setTimeout(() => setCopied(false), 2_000);
      },
      // The browser may deny the clipboard; the command can still be selected.
      () => undefined,
    );
  return (
    <div class="command">
      <code>
        {/* A browser would break a line between the two hyphens of a flag. */}
        {text
          .split(/(?<= )(--[a-z]+)/)
          .map((part, index) => (index % 2 ? <span key={index}>{part}</span> : part))}
      </code>
      <IconButton
        icon={isCopied ? 'check' : 'copy'}
        label={isCopied ? 'Copied' : `Copy ${props.isYaml ? 'YAML' : 'command'}`}
        onClick={() => void copy()}
      />
    </div>
  );
};
