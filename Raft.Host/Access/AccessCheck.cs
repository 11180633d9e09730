using System.Security.Cryptography.X509Certificates;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Access;

/// <summary>Decides whether a request may be done.</summary>
/// <param name="users">The users and their roles.</param>
internal sealed class AccessCheck(UserList users)
{
    private const string Scheme = "Bearer ";

    /// <summary>Why a request is refused.</summary>
    /// <param name="IsKnown">Whether the user is known, and may not do this.</param>
    /// <param name="Reason">The reason, and what to do.</param>
    public sealed record Refusal(bool IsKnown, string Reason);

    /// <summary>Why a request is refused; null if it is not.</summary>
    /// <param name="needed">The role that it needs.</param>
    /// <param name="authorization">Its header Authorization; empty if it has none.</param>
    /// <param name="certificate">The client's certificate; null if it has shown none.</param>
    public Refusal? Of(Role needed, string authorization, X509Certificate2? certificate)
    {
        if (needed == Role.None || users.IsOpen)
        {
            return null;
        }

        var hasToken = authorization.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase);
        var user = hasToken ? users.ByToken(authorization[Scheme.Length..].Trim())
            : certificate is not null ? users.ByCertificate(certificate)
            : null;
        return user is null
            ? new Refusal(IsKnown: false, hasToken
                ? "this token is no user's (host.http.users)"
                : "say who you are: Authorization: Bearer TOKEN, or a client certificate (host.http.users)")
            : user.Role < needed
                ? new Refusal(
                    IsKnown: true,
                    $"'{user.Name}' has the role {Word(user.Role)} (host.http.users.{user.Name}.role), "
                        + $"and this takes {Word(needed)}")
                : null;
    }

    private static string Word(Role role) => role.ToString().ToLowerInvariant();
}
