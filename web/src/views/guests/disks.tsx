import { Link } from 'wouter';
import { path } from '../../api';
import { size } from '../../i18n/format';
import { type Field, named } from '../../parts/manage/model';
import { Fact } from '../../parts/section';
import { StateText } from '../../parts/state';
import { t as storageText } from '../storage/texts';
import { storageAddress } from '../storages/names';
import type { Guest } from './queries';
import { t } from './texts';

export const storageOf = (volid: string) => volid.slice(0, volid.indexOf(':'));

export const volumePage = (volid: string, node: string) =>
  storageAddress(storageOf(volid), node) + path`/volumes/${volid.slice(volid.indexOf(':') + 1)}`;

/** Without a choice, the daemon takes the format that allows snapshots. */
export const formatField = (): Field => ({
  name: 'format',
  label: storageText('format'),
  options: [{ value: '', label: t('bestFormat') }, ...named(['qcow2', 'raw'])],
});

/** Its drives, and the disks that it keeps without using them. */
export const disksOf = ({ disks, needs }: Guest) => [
  ...disks,
  ...needs.filter(({ role, section }) => role === 'unused' && !section),
];

export const Disks = ({ guest }: { guest: Guest }) => (
  <dl className="facts">
    {disksOf(guest).map((disk, index) => (
      <Fact key={index} term={disk.key}>
        <span className="inline">
          {disk.volume ? <Link href={volumePage(disk.volume, guest.node)}>{disk.volume}</Link> : disk.path}
          <span className="dim">
            {[disk.size && size(disk.size), disk.format].filter(Boolean).join(', ')}
          </span>
          {disk['io-status'] && <StateText state="failed">{t(disk['io-status'])}</StateText>}
        </span>
      </Fact>
    ))}
  </dl>
);
