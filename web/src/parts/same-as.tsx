import { useState } from 'react';
import { useApi } from '../api';
import type { Answer } from '../api/types';
import { word } from '../i18n/words';
import { Button } from '../pf';
import { shellCommand } from './shell-words';

export function CopyButton({ text }: { text: string }) {
  const [copied, setCopied] = useState<string>();
  const copy = () => void navigator.clipboard.writeText(text).then(() => setCopied(text));
  return (
    <Button variant="link" isInline onClick={copy}>
      {word(copied === text ? 'copied' : 'copy')}
    </Button>
  );
}

/** The command that does what a form does. Its first word, `pvesm`, is replaced by the name on this node. */
export function SameAs({ words }: { words: string[] }) {
  const { data } = useApi<Answer<'/version'>>('/version', undefined, { staleTime: Infinity });
  const command = shellCommand(data?.command ? [data.command, ...words.slice(1)] : words);
  return (
    <div className="same-as">
      <span>{word('sameAs')}</span>
      <code title={command}>{command}</code>
      <CopyButton text={command} />
    </div>
  );
}
