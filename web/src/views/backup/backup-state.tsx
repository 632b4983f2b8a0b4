import { list } from '../../i18n/format';
import { StateText } from '../../parts/state';
import type { Backup } from './queries';
import { t } from './texts';

/** Says which disks a backup has left out, if any. */
export function tellExcluded({ 'excluded-disks': label }: Backup): string | undefined {
  if (!label) return undefined;
  if (label === 'any-disk') return t('hasNoDisk');
  // A long list is replaced by its digest.
  if (/^[\da-f]{40}$/.test(label)) return t('lacksManyDisks');
  return t('lacksDisks', { disks: list(label.split('-')) });
}

export function BackupState({ backup }: { backup: Backup }) {
  const excluded = tellExcluded(backup);
  if (backup.format !== 'libvirt') return <StateText state="failed">{t('damaged')}</StateText>;
  return (
    <StateText state={excluded ? 'warning' : 'ok'} why={excluded}>
      {t(excluded ? 'partial' : 'complete')}
    </StateText>
  );
}
