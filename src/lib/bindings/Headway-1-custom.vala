// SPDX-License-Identifier: LGPL-2.1-or-later
// The property `lost` under its Vala name. If the metadata renamed it, Vala would ask GObject for a
// property of the new name.
namespace Headway {
	public sealed class Subscription : GLib.Object {
		[CCode (cname = "lost")]
		[Version (since = "0.2")]
		public int64 n_lost { [CCode (cname = "headway_subscription_get_lost")] get; }
	}
}
