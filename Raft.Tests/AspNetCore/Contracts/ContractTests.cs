using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Commands;
using Raft.Tables.Formats;
using Raft.Tests.Documentation;

namespace Raft.Tests.AspNetCore.Contracts;

/// <summary>Compares the records of the HTTP API with responses that were recorded from three hosts.</summary>
public sealed class ContractTests
{
    [Fact]
    public async Task Recorded_response_is_read_and_written_again_unchanged()
    {
        var path = Path.Combine(RepositoryFiles.Root, "Raft.Tests/AspNetCore/Contracts/recorded.json");
        var recorded = JsonNode.Parse(await File.ReadAllTextAsync(path))!.AsObject();
        object[] responses =
        [
            Read<InitResult>(), Read<KeyPage>(), Read<GroupCatalog>(), Read<CheckView>(), Read<PeriodList>(), Read<CommandList>(),
            Read<PreviewList>(), Read<BaseList>(), Read<CancelResult>(), Read<EraseResult>(), Read<VerdictView>(),
            recorded[nameof(ErrorBody)]!.AsObject().FindError()!,
        ];

        Assert.Equal(recorded.Count, responses.Length);
        foreach (var response in responses)
        {
            using var body = new MemoryStream();
            await JsonResponse.WriteAsync(new DefaultHttpContext { Response = { Body = body } }, 200, response);
            Assert.Equal(recorded[response.GetType().Name]!.ToJsonString(), JsonNode.Parse(body.ToArray())!.ToJsonString());
        }

        T Read<T>() => recorded[typeof(T).Name]!.AsObject().Read<T>();
    }

    /// <summary>The status of 0.4.0 has the same fields.</summary>
    [Fact]
    public void Recorded_status_is_read_without_loss()
    {
        const string Success = "  200 ";
        var statuses = RepositoryFiles.Lines("Raft.Tests/AspNetCore/Contracts/Responses/status.txt")
            .Where(static line => line.StartsWith(Success + "{\"group\"", StringComparison.Ordinal))
            .Select(static line => line[Success.Length..])
            .ToList();

        Assert.Equal(2, statuses.Count);
        Assert.All(statuses, static json => Assert.Equal(
            json, Encoding.UTF8.GetString(DataFormat.Write(JsonNode.Parse(json)!.AsObject().Read<StatusView>()))));
    }
}
