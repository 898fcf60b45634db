// SPDX-License-Identifier: LGPL-2.1-or-later
// Additions to the generated Vala binding. The property `lost` of a subscription is declared as
// `n_lost`, because the class also has a signal `lost`. Renaming it in Headway-1.metadata would not
// work: Vala would ask GObject for a property of the new name, which does not exist.
namespace Headway {
	public sealed class Subscription : GLib.Object {
		[CCode (cname = "lost")]
		[Version (since = "0.2")]
		public int64 n_lost { [CCode (cname = "headway_subscription_get_lost")] get; }
	}
}
