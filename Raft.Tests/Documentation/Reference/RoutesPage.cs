using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Routing;
using Raft.AspNetCore.Requests;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.Reference.MarkdownText;

namespace Raft.Tests.Documentation.Reference;

/// <summary>
/// Lists the routes of <c>MapRaft</c> and of <c>Raft.Host</c>, with their roles. The routes carry no descriptions, so the last
/// column is written in the page, and kept from there.
/// </summary>
internal static partial class RoutesPage
{
    /// <summary>The description of a route that the page does not have yet.</summary>
    public const string Undescribed = "DESCRIBE THIS ROUTE";

    public static async Task<List<string>> GenerateAsync(string[] page)
    {
        using var directory = new TemporaryDirectory();
        await using var application =
            HostedCounterExample.Build(["--environment=Development", $"--Raft:Storage:Directory={directory.Path}"]);
        await using var host = await HttpApiFixture.StartWithStateMachineAsync();
        var inApplication = RoutesOf(application, prefix: "/raft").ToLookup(static route => route.Request);
        var inHost = RoutesOf(host.Routes, prefix: string.Empty).ToLookup(static route => route.Request);
        var descriptions = page.Select(static line => line.Split(" | ", 4)).Where(static cells => cells.Length == 4)
            .ToLookup(static cells => cells[0].Trim('|', ' ', '`'), static cells => cells[3].TrimEnd('|', ' '));

        var tables = inApplication.Concat(inHost).SelectMany(static routes => routes)
            .OrderBy(static route => route.Path, StringComparer.Ordinal)
            .ThenBy(static route => route.Method, StringComparer.Ordinal)
            .GroupBy(static route => route.Request)
            .ToLookup(static routes => routes.Any(static route => route.IsPerGroup), routes => Row(
                $"`{routes.Key}`",
                RoleOf(inApplication[routes.Key]),
                RoleOf(inHost[routes.Key]),
                descriptions[routes.Key].FirstOrDefault(Undescribed)));
        var columns = Table("Request", "Role in an application", "Role in Raft.Host", "Effect");
        return
        [
            string.Empty, "## For the whole process", .. columns, .. tables[false],
            string.Empty, "## For each group", .. columns, .. tables[true],
        ];
    }

    private static string RoleOf(IEnumerable<Route> routes) =>
        routes.Select(static route => route.Role).Distinct().ToList() switch
        {
            [] => "not served",
            [Role.None] => "none",
            var roles => string.Join(" or ", roles.Select(static role => $"`{role.ToString().ToLowerInvariant()}`")),
        };

    private static IEnumerable<Route> RoutesOf(IEndpointRouteBuilder routes, string prefix) =>
        from endpoint in routes.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>()
        let pattern = endpoint.RoutePattern.RawText!
        where pattern.StartsWith(prefix, StringComparison.Ordinal) && !UnlistedPattern().IsMatch(pattern)
        let path = pattern[prefix.Length..].Replace("**", string.Empty, StringComparison.Ordinal)
        let required = endpoint.Metadata.GetMetadata<RequiredRole>() ?? RequiredRole.Default
        from method in endpoint.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods ?? ["GET"]
        where method != "HEAD"
        select new Route(
            method,
            GroupPattern().Replace(path, string.Empty),
            GroupPattern().IsMatch(path),
            method == "GET" ? required.ReadRole : required.WriteRole);

    [GeneratedRegex("^/groups/[^/]+")]
    private static partial Regex GroupPattern();

    /// <summary>Matches the dashboard's files, and the route that only explains where an application takes a key.</summary>
    [GeneratedRegex(@"\.(js|css)$|/kv/\{")]
    private static partial Regex UnlistedPattern();

    private sealed record Route(string Method, string Path, bool IsPerGroup, Role Role)
    {
        public string Request => $"{Method} {Path}";
    }
}
