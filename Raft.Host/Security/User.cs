using System.Collections.Immutable;
using Raft.Messages;

namespace Raft.Host.Security;

/// <summary>A user of this server's HTTP API.</summary>
/// <param name="Name">The user name.</param>
/// <param name="Role">The user's role.</param>
/// <param name="TokenHash">
/// The SHA-256 hash of the user's bearer token. If empty, the user authenticates with a client certificate issued to the user
/// name.
/// </param>
internal sealed record User(string Name, Role Role, ImmutableArray<byte> TokenHash);
