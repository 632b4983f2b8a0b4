import { useState } from 'react';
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

/** The command that does what a form does. */
export function SameAs({ words }: { words: string[] }) {
  const command = shellCommand(words);
  return (
    <div className="same-as">
      <span>{word('sameAs')}</span>
      <code title={command}>{command}</code>
      <CopyButton text={command} />
    </div>
  );
}
