// The English sentences are in storaged/wire/message-codes-list.c.
import { advice } from './advice';
import { alarms } from './alarms';
import { cluster } from './cluster';
import { failover } from './failover';
import { findings } from './findings';
import { guests } from './guests';
import { input } from './input';
import { san } from './san';
import { servers } from './servers';
import { storage } from './storage';

export const reasonTexts = {
  ...advice,
  ...cluster,
  ...findings,
  ...guests,
  ...failover,
  ...alarms,
  ...input,
  ...san,
  ...servers,
  ...storage,
};
