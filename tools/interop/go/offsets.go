package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"
)

const queryConsumerOffset = 14

// header is the JSON header of a remoting frame.
type header struct {
	Code      int               `json:"code"`
	Remark    string            `json:"remark,omitempty"`
	ExtFields map[string]string `json:"extFields"`
}

// call sends a request without a body. It fails unless the answer is SUCCESS.
func call(connection net.Conn, request header) (header, error) {
	var answer header
	text, err := json.Marshal(request)
	if err != nil {
		return answer, err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(text)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(text)))
	if _, err := connection.Write(append(frame, text...)); err != nil {
		return answer, err
	}
	var lengths struct{ Frame, Header uint32 }
	if err := binary.Read(connection, binary.BigEndian, &lengths); err != nil {
		return answer, err
	}
	if lengths.Frame != 4+lengths.Header {
		return answer, fmt.Errorf("the answer to request %d is not a JSON header alone", request.Code)
	}
	text = make([]byte, lengths.Header)
	if _, err := io.ReadFull(connection, text); err != nil {
		return answer, err
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		return answer, err
	}
	if answer.Code != 0 {
		return answer, fmt.Errorf("request %d: code %d, %s", request.Code, answer.Code, answer.Remark)
	}
	return answer, nil
}

// committed is the sum of a group's offsets at the broker. The client has no call that reads them
// without joining the group.
func (c *cluster) committed(topic, group string) (int, error) {
	connection, err := net.DialTimeout("tcp", c.broker, c.deadline)
	if err != nil {
		return 0, err
	}
	defer connection.Close()
	if err := connection.SetDeadline(time.Now().Add(c.deadline)); err != nil {
		return 0, err
	}
	sum := 0
	for queue := 0; queue < queueCount; queue++ {
		answer, err := call(connection, header{Code: queryConsumerOffset, ExtFields: map[string]string{
			"consumerGroup": c.group(group), "topic": topic, "queueId": strconv.Itoa(queue)}})
		if err != nil {
			return 0, err
		}
		offset, err := strconv.Atoi(answer.ExtFields["offset"])
		if err != nil {
			return 0, err
		}
		sum += offset
	}
	return sum, nil
}
