/**
 * Lists the views of the console. To add a view:
 *
 * 1. Write an element that extends `View` (shell/view.ts), in its own folder.
 * 2. Use `Loaded` (shell/loaded.ts) for data from the cluster. Use the folder look/ for tables, buttons, fields and
 *    colours. Use the folder elements/ for notices, for dialogs, and for commands that the user can copy.
 * 3. Add the view to the list in this file.
 * 4. Add a test to test/console, which has a test for each view.
 */
import { listKinds } from '@odradek/actors/operator/kinds';
import type { Bus } from '@odradek/client';
import { listApps } from '@odradek/rooms/operator/apps';
import type { ElementClass, View } from './view.ts';

export interface ViewEntry {
  /**
   * Such as "topics/:topic/messages". ":topic" matches one part of a path, here the name of a topic. The view finds the
   * actual path and the query parameters in `this.route`.
   */
  readonly path: string;
  /** Entries with a title appear in the navigation, in the order of this list. */
  readonly title?: string;
  /** Whether the cluster has anything for this view. Until then, it is left out of the navigation. */
  readonly isOffered?: (bus: Bus) => Promise<boolean>;
  /** Called when the view is first opened. */
  readonly load: () => Promise<ElementClass & (new () => View)>;
}

export const views: readonly ViewEntry[] = [
  {
    path: 'data',
    title: 'Data',
    isOffered: async ({ cluster }) => (await listApps(cluster)).length > 0,
    load: async () => (await import('../data/data-view.ts')).DataViewElement,
  },
  {
    path: 'activity',
    title: 'Activity',
    isOffered: async ({ cluster }) => (await listApps(cluster)).length > 0,
    load: async () => (await import('../activity/activity-page.ts')).ActivityPageElement,
  },
  {
    path: 'rooms',
    title: 'Rooms',
    isOffered: async ({ cluster }) => (await listApps(cluster)).length > 0,
    load: async () => (await import('../rooms/room-list.ts')).RoomListElement,
  },
  {
    path: 'rooms/:room',
    load: async () => (await import('../rooms/room-page.ts')).RoomPageElement,
  },
  {
    path: 'rooms/users/:user',
    load: async () => (await import('../rooms/user-page.ts')).UserPageElement,
  },
  {
    path: 'topics',
    title: 'Topics',
    load: async () => (await import('../topics/topic-list.ts')).TopicListElement,
  },
  {
    path: 'topics/:topic',
    load: async () => (await import('../topics/topic-page.ts')).TopicPageElement,
  },
  {
    path: 'topics/:topic/configuration',
    load: async () => (await import('../topics/topic-configuration.ts')).TopicConfigurationElement,
  },
  {
    path: 'topics/:topic/messages',
    load: async () => (await import('../messages/message-browser.ts')).MessageBrowserElement,
  },
  {
    path: 'groups',
    title: 'Groups',
    load: async () => (await import('../groups/group-list.ts')).GroupListElement,
  },
  {
    path: 'groups/:group',
    load: async () => (await import('../groups/group-page.ts')).GroupPageElement,
  },
  {
    path: 'links',
    title: 'Links',
    load: async () => (await import('../links/link-list.ts')).LinkListElement,
  },
  {
    path: 'brokers',
    title: 'Brokers',
    load: async () => (await import('../brokers/broker-list.ts')).BrokerListElement,
  },
  {
    path: 'overview',
    title: 'Overview',
    load: async () => (await import('../overview/overview.ts')).OverviewElement,
  },
  {
    path: 'actors',
    title: 'Actors',
    load: async () => (await import('../actors/actor-list.ts')).ActorListElement,
  },
  {
    path: 'actors/:broker/:kind/:name',
    load: async () => (await import('../actors/actor-page.ts')).ActorPageElement,
  },
  {
    path: 'durable',
    title: 'Durable actors',
    isOffered: async ({ cluster }) => (await listKinds(cluster)).length > 0,
    load: async () => (await import('../durable/kind-list.ts')).KindListElement,
  },
  {
    path: 'durable/:kind',
    load: async () => (await import('../durable/kind-page.ts')).KindPageElement,
  },
  {
    path: 'durable/:kind/failures',
    load: async () => (await import('../durable/failure-list.ts')).FailureListElement,
  },
  {
    path: 'durable/:kind/actors/:id',
    load: async () => (await import('../durable/durable-page.ts')).DurablePageElement,
  },
];

/** Returns the view of a path. An empty or unknown path gets the topics, which every cluster has. */
export const viewAt = (path: readonly string[]): ViewEntry =>
  views.find((view) => {
    const parts = view.path.split('/');
    return (
      parts.length === path.length &&
      parts.every((part, index) => part.startsWith(':') || part === path[index])
    );
  }) ?? viewAt(['topics']);
