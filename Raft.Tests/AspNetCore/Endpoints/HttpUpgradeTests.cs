using System.Net;
using System.Text.Json;
using Raft.Tests.Host.Http;

namespace Raft.Tests.AspNetCore.Endpoints;

public sealed class HttpUpgradeTests
{
    public static TheoryData<IRaftReply, HttpStatusCode, string> Responses => new()
    {
        { new Applied(9, 2, null), HttpStatusCode.OK, "done" },
        { new ConfigurationRefused("n2 runs RaftAkka 0.3.0"), HttpStatusCode.Conflict, "notDone" },
        { new Unavailable("n2 does not respond"), HttpStatusCode.ServiceUnavailable, "notDone" },
    };

    [Theory]
    [MemberData(nameof(Responses), DisableDiscoveryEnumeration = true)]
    public async Task Finish_sends_FinishUpgrade_and_reports_its_outcome(IRaftReply reply, HttpStatusCode status, string outcome)
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            request => request is FinishUpgrade ? reply : new InvalidRequest($"{request} was not expected"));

        using var response = await fixture.Client.PostAsync("upgrade/finish", null);

        Assert.Equal(status, response.StatusCode);
        Assert.Equal(outcome, JsonElement.Parse(await response.Content.ReadAsStringAsync()).GetProperty("outcome").GetString());
    }
}
