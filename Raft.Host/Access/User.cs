using System.Collections.Immutable;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Access;

/// <summary>Somebody who may use this server over HTTP.</summary>
/// <param name="Name">The name.</param>
/// <param name="Role">The user's rights.</param>
/// <param name="TokenHash">The SHA-256 of the token that proves who it is; empty: a client certificate of that name
/// does.</param>
internal sealed record User(string Name, Role Role, ImmutableArray<byte> TokenHash);
