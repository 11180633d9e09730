using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>The command <c>upgrade finish</c>, which raises the groups to the newest level.</summary>
internal static class UpgradeCommands
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static CliCommand Create(ServerOptions options)
    {
        var finish = new CliCommand("finish", "Raise the groups to the newest level, which may end the rollback");
        finish.SetAction(async (parsed, cancellationToken) =>
        {
            var groups = await options.GroupsOfAsync(parsed, cancellationToken);
            using var servers = options.ServersOf(parsed, Timeout);

            // One group at the new level would end the rollback of the whole process, so all are checked first.
            var obstacles = (await servers.GetAsync<VerdictView>("/cluster", cancellationToken)).Groups
                .Where(group => groups.Contains(group.Name) && FindObstacle(group) is not null)
                .Select(static group => $"in {group.Name}, {FindObstacle(group)}")
                .ToList();
            if (obstacles.Count > 0)
            {
                await parsed.Error().WriteLineAsync($"nothing was changed: {OneLine.Of(string.Join("; ", obstacles))}");
                return ExitCode.Failure;
            }

            return await new GroupRequest(HttpMethod.Post, "upgrade/finish")
                .SendToAllAsync(servers, groups, parsed, parsed.GetValue(options.AsJson), cancellationToken);
        });
        return new CliCommand("upgrade", "Finish an upgrade of RaftAkka") { finish };
    }

    private static string? FindObstacle(GroupView group) => group.Upgrade is { } upgrade
        ? upgrade.Obstacle
        : "the contacted server knows no member; contact one that belongs to the group";
}
