using System.Text;
using System.Text.Json.Nodes;
using Raft.Tests.AspNetCore.Keys;

namespace Raft.Tests.Host.Http;

/// <summary>Tests transactions, ranges, counters and deletions by prefix, and their OpenAPI document.</summary>
public sealed class HttpSeveralKeysTests : IAsyncLifetime
{
    private HttpApiFixture _fixture = null!;

    public async Task InitializeAsync() => _fixture = await HttpApiFixture.StartWithStateMachineAsync();

    public async Task DisposeAsync() => await _fixture.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Generated_transactions_match_a_model(int seed)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<string, (string Value, long Version, long? TtlMs)>(StringComparer.Ordinal);
        for (var step = 0; step < 300; step++)
        {
            var keys = random.GetItems(["a", "b", "c", "d"], 3).Distinct();
            var planned = keys.Select(key => Plan(key, model.GetValueOrDefault(key))).ToList();
            var operations = new JsonArray([.. planned.Select(static plan => plan.Operation)]);

            var (status, body) = await SendAsync("POST /kv?dictionary=d", operations.ToJsonString());

            var isAmbiguous = planned.Exists(plan => IsAmbiguous(plan.Operation));
            Assert.Equal(!planned.TrueForAll(static plan => plan.Holds) ? 412 : isAmbiguous ? 409 : 200, status);
            foreach (var (operation, _) in planned.Where(_ => status == 200))
            {
                var key = (string)operation["key"]!;
                var timeToLive = (string?)operation["ttl"] == "keep" ? model[key].TtlMs : (long?)operation["ttlMs"];
                _ = (string?)operation["op"] switch
                {
                    "put" => model[key] = ((string)operation["value"]!, (long)body["version"]!, timeToLive),
                    "renew" => model[key] = model[key] with { TtlMs = (long?)operation["ttlMs"] },
                    "delete" => (object)model.Remove(key),
                    _ => null,
                };
            }

            var listed = (await SendAsync("GET /kv?dictionary=d&values=true")).Body["keys"]!.AsArray();
            Assert.Equal(model, listed.Select(static line => KeyValuePair.Create(
                (string)line!["key"]!, ((string)line["value"]!, (long)line["version"]!, (long?)line["ttlMs"]))));
        }

        bool IsAmbiguous(JsonObject operation) => (string?)operation["op"] == "put"
            && (operation["ttlMs"] ?? operation["ttl"]) is null
            && (operation["ifVersion"] ?? operation["ifExists"] ?? operation["ifValue"]) is not null
            && model.GetValueOrDefault((string)operation["key"]!).TtlMs is not null;

        (JsonObject Operation, bool Holds) Plan(string key, (string? Value, long Version, long? TtlMs) stored)
        {
            var op = random.GetItems(["put", "put", "delete", "renew", "check"], 1)[0];
            var operation = new JsonObject { ["op"] = op, ["key"] = key };
            var isRight = random.Next(4) > 0;
            var holds = true;
            if (op == "put")
            {
                operation["value"] = $"é{random.Next(3)}";
            }

            if (op == "renew" || (op == "put" && random.Next(2) == 0))
            {
                operation["ttlMs"] = random.NextInt64(1, 1000);
            }
            else if (op == "put" && random.Next(2) == 0)
            {
                operation["ttl"] = random.GetItems(["keep", "permanent"], 1)[0];
            }

            switch (random.Next(op == "check" ? 3 : 6))
            {
                case 0:
                    operation["ifVersion"] = stored.Version + (isRight ? 0 : 1);
                    holds = isRight;
                    break;
                case 1:
                    operation["ifExists"] = isRight;
                    holds = isRight == stored.Value is not null;
                    break;
                case 2:
                    operation["ifValue"] = "é1";
                    holds = stored.Value == "é1";
                    break;
            }

            var needsKey = op == "renew" || (string?)operation["ttl"] == "keep";
            return (operation, holds && (!needsKey || stored.Value is not null));
        }
    }

    [Theory]
    [InlineData("", "one JSON array")]
    [InlineData("{}", "one JSON array")]
    [InlineData("[]", "empty")]
    [InlineData("[PUT] x", "one JSON array")]
    [InlineData("[PUT", "operation 1")]
    [InlineData("[PUT, null]", "an object")]
    [InlineData("[PUT, PUT]", "same key")]
    [InlineData("[PUT, {'op':'put','key':'b'}]", "either 'value'")]
    [InlineData("[PUT, {'op':'put','key':'b','value':1}]", "operation 1")]
    [InlineData("[PUT, {'op':'put','key':'b','value':'\\ud800'}]", "operation 1")]
    [InlineData("[PUT, {'op':'put','key':'b','base64':'?'}]", "operation 1")]
    [InlineData("[PUT, {'op':'put','key':'b','value':'','ttlMs':0}]", "'ttlMs'")]
    [InlineData("[PUT, {'op':'put','key':'b','value':'','ttl':'60'}]", "keep or permanent")]
    [InlineData("[PUT, {'op':'put','key':'b','value':'','ttl':'keep','ttlMs':1}]", "without 'ttlMs'")]
    [InlineData("[PUT, {'op':'put','key':'b','value':'','expiresAt':'2030-01-01T00:00:00Z'}]", "only an import")]
    [InlineData("[PUT, {'op':'delete','key':'b','ifVersoin':1}]", "ifVersoin")]
    [InlineData("[PUT, {'op':'delete','key':'b','ifVersion':null}]", "null")]
    [InlineData("[PUT, {'op':'delete','key':'b','ifVersion':1,'ifVersion':2}]", "operation 1")]
    [InlineData("[PUT, {'op':'delete','key':'b','ifVersion':-1}]", "negative")]
    [InlineData("[PUT, {'op':'delete','key':'b','version':1}]", "'ifVersion'")]
    [InlineData("[PUT, {'op':'delete','key':'b','value':'x'}]", "'ifValue'")]
    [InlineData("[PUT, {'op':'delete','key':'b','ifVersion':1,'ifExists':true}]", "only one")]
    [InlineData("[PUT, {'op':'delete','key':'100%'}]", "%25")]
    [InlineData("[PUT, {'op':'delete','key':''}]", "empty")]
    [InlineData("[PUT, {'op':'check','key':'b'}]", "'check'")]
    [InlineData("[PUT, {'op':'get','key':'b'}]", "'op'")]
    public async Task Invalid_transaction_is_refused_and_changes_nothing(string body, string reason)
    {
        var json = body.Replace("PUT", "{'op':'put','key':'a','value':''}", StringComparison.Ordinal).Replace('\'', '"');

        var (status, error) = await SendAsync("POST /kv", json);

        Assert.Equal((400, "notDone"), (status, (string?)error["outcome"]));
        Assert.Contains(reason, (string?)error["error"], StringComparison.Ordinal);
        Assert.Empty((await SendAsync("GET /kv")).Body["keys"]!.AsArray());
    }

    [Theory]
    [InlineData("POST /kv")]
    [InlineData("POST /kv/a?add=1")]
    [InlineData("DELETE /kv?prefix=a")]
    public async Task Condition_in_a_header_is_refused_where_it_would_be_ignored(string request)
    {
        _fixture.Client.DefaultRequestHeaders.Add("If-Match", "\"1\"");

        Assert.Contains("If-Match", (string?)(await SendAsync(request)).Body["error"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Limits_of_a_transaction_and_of_a_deletion_by_prefix_are_exact()
    {
        Assert.Equal(413, (await SendAsync("POST /kv", PutAll(Enumerable.Range(0, 1001).Select(static n => $"t/{n}")))).Status);
        Assert.Equal(413, (await SendAsync("POST /kv", new string(' ', (5 << 20) + 1))).Status);
        Assert.Equal(200, (await SendAsync("POST /kv", PutAll(Enumerable.Range(0, 1000).Select(static n => $"t/{n}")))).Status);
        Assert.Equal(200, (await SendAsync("POST /kv", "\uFEFF" + PutAll(["t/é +", "t", "u"]))).Status);

        Assert.Equal(409, (await SendAsync("DELETE /kv?prefix=t/")).Status);
        var part = (await SendAsync("DELETE /kv?prefix=t/&partial=true")).Body;
        Assert.Equal((1000, true), ((int)part["deleted"]!, (bool)part["truncated"]!));
        var rest = (await SendAsync("DELETE /kv?prefix=t/%C3%A9+%2B")).Body;
        Assert.Equal((1, false), ((int)rest["deleted"]!, (bool)rest["truncated"]!));
        Assert.Equal(["t", "u"], (await SendAsync("GET /kv")).Body["keys"]!.AsArray().Select(static key => $"{key!["key"]}"));
    }

    [Fact]
    public async Task Pages_have_each_generated_key_once_and_a_listed_key_names_itself()
    {
        var keys = GeneratedKeys.Create(seed: 3, count: 300);
        var operations = keys.Select(static key => new JsonObject
        {
            ["op"] = "put",
            ["key"] = string.Concat(key.Select(static value => $"%{value:X2}")),
            ["base64"] = Convert.ToBase64String(key),
        });
        Assert.Equal(200, (await SendAsync("POST /kv", new JsonArray([.. operations]).ToJsonString())).Status);

        var listed = new List<byte[]>();
        for (var start = string.Empty; start is not null;)
        {
            var page = (await SendAsync($"GET /kv?values=true&limit=7{start}")).Body;
            foreach (var line in page["keys"]!.AsArray().OfType<JsonNode>())
            {
                var value = line["value"] is { } text
                    ? Encoding.UTF8.GetBytes($"{text}")
                    : Convert.FromBase64String($"{line["base64"]}");
                var fitsPath = !value.Contains((byte)0) && value is not ([46] or [46, 46]);
                Assert.Equal(value, await _fixture.Client.GetByteArrayAsync($"/kv{(fitsPath ? "/" : "?key=")}{line["key"]}"));
                listed.Add(value);
            }

            start = page["cursor"] is { } cursor ? $"&cursor={cursor}" : null;
        }

        Assert.Equal(keys, listed);
    }

    [Fact]
    public async Task Increment_returns_the_sum_keeps_the_first_time_and_refuses_other_values()
    {
        await SendAsync("POST /kv/n?add=5&ttl-ms=1000");
        var sum = (await SendAsync("POST /kv/n?add=-7&ttl-ms=9000")).Body;
        Assert.Equal((-2, 1000), ((int)sum["value"]!, (int)sum["ttlMs"]!));

        Assert.Equal(409, (await SendAsync($"POST /kv/n?add={long.MinValue}")).Status);
        Assert.Equal(400, (await SendAsync("POST /kv/n?add=1", "7")).Status);
        Assert.Equal("-2", await _fixture.Client.GetStringAsync("/kv/n"));
        await SendAsync("PUT /kv/n", "text");
        Assert.Equal(409, (await SendAsync("POST /kv/n?add=1")).Status);
    }

    [Theory]
    [InlineData("false")]
    [InlineData("true")]
    public async Task Every_page_gives_the_revision_of_the_first(string withValues)
    {
        await SendAsync("POST /kv", PutAll(["a", "b", "c"]));
        var page = (await SendAsync($"GET /kv?limit=1&values={withValues}")).Body;
        var first = (long)page["revision"]!;

        while (page["cursor"] is { } cursor)
        {
            Assert.True((long)(await SendAsync("PUT /kv/a", "changed")).Body["version"]! > first);
            using var response = await _fixture.Client.GetAsync($"/kv?limit=1&values={withValues}&cursor={cursor}");
            page = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;

            Assert.Equal(first, (long)page["revision"]!);
            Assert.Equal($"{first}", response.Headers.GetValues("X-Raft-Applied-Revision").Single());
        }

        Assert.Equal("c", (string?)Assert.Single(page["keys"]!.AsArray())!["key"]);
    }

    [Fact]
    public async Task Listed_key_has_its_plain_form_if_it_is_text_and_an_import_takes_the_list()
    {
        await SendAsync("POST /kv?dictionary=d", PutAll(["raw%FF", "user:ann"]));

        var rows = (await SendAsync("GET /kv?dictionary=d&values=true")).Body["keys"]!.AsArray();

        Assert.Equal(
            [("raw%FF", null), ("user%3Aann", "user:ann")],
            rows.Select(static row => ((string?)row!["key"], (string?)row["plainKey"])));
        Assert.Equal(2, (int?)(await SendAsync("POST /import?dictionary=d", rows.ToJsonString())).Body["unchanged"]);
    }

    [Theory]
    [InlineData(0, 200)]
    [InlineData(1, 412)]
    public async Task Read_with_If_Match_requires_that_version(int difference, int status)
    {
        var version = (long)(await SendAsync("PUT /kv/a", "x")).Body["version"]!;
        using var request = new HttpRequestMessage(HttpMethod.Get, "/kv/a");
        request.Headers.IfMatch.ParseAdd($"\"{version + difference}\"");

        using var response = await _fixture.Client.SendAsync(request);

        Assert.Equal((status, $"\"{version}\""), ((int)response.StatusCode, response.Headers.ETag?.Tag));
    }

    /// <summary>An endpoint lists its parameters when it refuses an unknown one.</summary>
    [Fact]
    public async Task OpenApi_document_has_the_methods_and_the_parameters_of_the_endpoints()
    {
        var document = (await SendAsync("GET /openapi.json")).Body;
        foreach (var (path, item) in document["paths"]!.AsObject())
        {
            var url = path.Replace("{key}", "a", StringComparison.Ordinal).Replace("{id}", "1", StringComparison.Ordinal);
            var operations = item!.AsObject().Where(static member => member.Key != "parameters").ToList();
            var allowed = await ReadAllowedAsync($"OPTIONS {url}");
            var methods = operations.Select(static operation => operation.Key.ToUpperInvariant());
            Assert.Equal(allowed.Except(path == "/kv" ? ["HEAD", "PUT", "PATCH"] : ["HEAD"]).Order(), methods.Order());
            foreach (var (method, operation) in operations)
            {
                var parameters = new[] { item["parameters"], operation!["parameters"] }
                    .SelectMany(static list => list?.AsArray() ?? [])
                    .Select(parameter => parameter!["$ref"] is { } reference
                        ? document["components"]!["parameters"]![$"{reference}".Split('/')[^1]]!
                        : parameter)
                    .Where(static parameter => (string?)parameter["in"] == "query")
                    .Select(static parameter => $"{parameter["name"]}");
                var accepted = await ReadAllowedAsync($"{method} {url}?unknown");
                Assert.Equal(accepted.Order(), parameters.DefaultIfEmpty("none").Order());
            }
        }

        async Task<string[]> ReadAllowedAsync(string request) =>
            $"{(await SendAsync(request)).Body["error"]}".Split("allowed: ")[1].Split(',', StringSplitOptions.TrimEntries);
    }

    private static string PutAll(IEnumerable<string> keys) =>
        $"[{string.Join(',', keys.Select(static key => $$"""{"op":"put","key":"{{key}}","value":""}"""))}]";

    private async Task<(int Status, JsonNode Body)> SendAsync(string line, string? body = null)
    {
        var parts = line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0].ToUpperInvariant()), parts[1]);
        request.Content = body is null ? null : new StringContent(body);
        using var response = await _fixture.Client.SendAsync(request);
        return ((int)response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
    }
}
